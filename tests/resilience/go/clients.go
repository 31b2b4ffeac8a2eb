package main

import (
	"bufio"
	"context"
	crand "crypto/rand"
	"flag"
	"fmt"
	"os"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"golang.org/x/sys/unix"
)

const callTimeout = 5 * time.Second

type timedCall struct {
	Kind   string  `json:"kind"`
	Began  float64 `json:"began"`
	Ended  float64 `json:"ended"`
	Failed bool    `json:"failed"`
}

// What the clients of one member have seen. Times are seconds on CLOCK_MONOTONIC.
type sightings struct {
	Puts      []float64        `json:"puts"`
	Gets      []float64        `json:"gets"`
	Events    []float64        `json:"events"`
	Revisions map[string]int64 `json:"revisions"` // of each acknowledged put
	Watched   []int64          `json:"watched"`   // the revision of each event
	Failed    int              `json:"failed"`    // puts
	Pending   int              `json:"pending"`   // puts
	LostLock  bool             `json:"lost_lock"`
	Error     string           `json:"error"` // of the last put that failed
	Calls     []timedCall      `json:"calls"`
}

// clients puts, gets, watches and holds a lock at each endpoint that follows the flags. The order "write" lets the puts
// begin, and "stop" ends them. Each order is answered with the sightings so far.
func clients(args []string) {
	flags := flag.NewFlagSet("clients", flag.ExitOnError)
	certs := flags.String("certs", "", "the folder with ca.crt, tls.crt and tls.key")
	putRate := flags.Int("puts", 25, "begin in a second at each member, whatever became of the earlier ones")
	getRate := flags.Int("gets", 5, "a second at each member, one at a time")
	size := flags.Int("bytes", 100, "of a value")
	readKeys := flags.Int("keys", 1, "gets go down from this key, and puts up from the first")
	lockSeconds := flags.Int("ttl", 5, "of each lock, in seconds")
	flags.Parse(args)

	var mutex sync.Mutex
	locked := func(change func()) { mutex.Lock(); defer mutex.Unlock(); change() }
	var all []*sightings
	writes := false
	for i, client := range connect(*certs, flags.Args()) {
		seen := &sightings{Puts: []float64{}, Gets: []float64{}, Events: []float64{}, Watched: []int64{},
			Revisions: map[string]int64{}}
		all = append(all, seen)
		key := func(number int) string { return fmt.Sprintf("port/%d/%06d", i+1, number) }
		ended := func(kind string, began float64, err error) error {
			locked(func() { seen.Calls = append(seen.Calls, timedCall{kind, began, monotonic(), err != nil}) })
			return err
		}
		session, err := concurrency.NewSession(client, concurrency.WithTTL(*lockSeconds))
		check("get a lease", err)
		lock := concurrency.NewMutex(session, fmt.Sprint("lock/", i+1))
		check("take a lock", lock.Lock(context.Background()))
		go func() {
			<-session.Done()
			locked(func() { seen.LostLock = true })
		}()
		go func() {
			from := clientv3.WithRev(lock.Header().Revision)
			for batch := range client.Watch(context.Background(), "port/", clientv3.WithPrefix(), from) {
				for _, event := range batch.Events {
					locked(func() {
						seen.Events, seen.Watched = append(seen.Events, monotonic()), append(seen.Watched, event.Kv.ModRevision)
					})
				}
			}
		}()
		go repeat(*getRate, false, func(ctx context.Context, number int) {
			began := monotonic()
			if _, err := client.Get(ctx, key(*readKeys-1-number%*readKeys)); ended("get", began, err) == nil {
				locked(func() { seen.Gets = append(seen.Gets, monotonic()) })
			}
		})
		go repeat(*putRate, true, func(ctx context.Context, number int) {
			var isDue bool
			if locked(func() { isDue = writes }); !isDue {
				return
			}
			locked(func() { seen.Pending++ })
			defer locked(func() { seen.Pending-- })
			value := make([]byte, *size)
			crand.Read(value)
			began := monotonic()
			if reply, err := client.Put(ctx, key(number), string(value)); ended("put", began, err) != nil {
				locked(func() { seen.Error, seen.Failed = err.Error(), seen.Failed+1 })
			} else {
				locked(func() { seen.Puts, seen.Revisions[key(number)] = append(seen.Puts, monotonic()), reply.Header.Revision })
			}
		})
	}
	for orders := bufio.NewScanner(os.Stdin); orders.Scan(); {
		locked(func() {
			writes = orders.Text() == "write"
			answer(all)
		})
	}
}

func repeat(rate int, overlaps bool, call func(ctx context.Context, number int)) {
	ticks := time.Tick(time.Second / time.Duration(rate))
	for number := 0; ; number++ {
		<-ticks
		once := func(number int) {
			ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
			defer cancel()
			call(ctx, number)
		}
		if overlaps {
			go once(number)
		} else {
			once(number)
		}
	}
}

func monotonic() float64 {
	var now unix.Timespec
	check("read the clock", unix.ClockGettime(unix.CLOCK_MONOTONIC, &now))
	return float64(now.Nano()) / 1e9
}
