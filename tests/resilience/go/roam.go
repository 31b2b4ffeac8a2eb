package main

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"os"
	"sync"
	"time"

	"go.etcd.io/etcd/client/v3/concurrency"
)

// What clients with all endpoints have seen. Times are seconds on CLOCK_MONOTONIC.
type roamings struct {
	Calls      []timedCall `json:"calls"`
	Pending    int         `json:"pending"`
	LostLeases int         `json:"lost_leases"`
	Error      string      `json:"error"` // of the last call that failed
}

// roam starts clients that each have all endpoints that follow the flags. Each keeps a lease, puts and gets, and
// repeats no call. The order "stop" ends the calls. Each order is answered with the roamings so far.
func roam(args []string) {
	flags := flag.NewFlagSet("roam", flag.ExitOnError)
	certs := flags.String("certs", "", "the folder with ca.crt, tls.crt and tls.key")
	count := flags.Int("clients", 6, "the first begins 2 puts and 2 gets a second, and each further one twice as many")
	leaseSeconds := flags.Int("ttl", 5, "of each lease, in seconds")
	timeout := flags.Duration("timeout", 10*time.Second, "of a call")
	flags.Parse(args)

	var mutex sync.Mutex
	locked := func(change func()) { mutex.Lock(); defer mutex.Unlock(); change() }
	var seen roamings
	stopped := false
	for i := range *count {
		client := connectToAll(*certs, flags.Args())
		session, err := concurrency.NewSession(client, concurrency.WithTTL(*leaseSeconds))
		check("get a lease", err)
		go func() {
			<-session.Done()
			locked(func() { seen.LostLeases++ })
		}()
		key := fmt.Sprint("roam/", i)
		for kind, call := range map[string]func(context.Context) error{
			"put": func(ctx context.Context) error { _, err := client.Put(ctx, key, "value"); return err },
			"get": func(ctx context.Context) error { _, err := client.Get(ctx, key); return err },
		} {
			go repeat(2<<i, true, func(context.Context, int) {
				var isDue bool
				if locked(func() {
					if isDue = !stopped; isDue {
						seen.Pending++
					}
				}); !isDue {
					return
				}
				ctx, cancel := context.WithTimeout(context.Background(), *timeout)
				defer cancel()
				began := monotonic()
				err := call(ctx)
				locked(func() {
					seen.Pending--
					seen.Calls = append(seen.Calls, timedCall{kind, began, monotonic(), err != nil})
					if err != nil {
						seen.Error = err.Error()
					}
				})
			})
		}
	}
	for orders := bufio.NewScanner(os.Stdin); orders.Scan(); {
		locked(func() {
			stopped = orders.Text() == "stop"
			answer(seen)
		})
	}
}
