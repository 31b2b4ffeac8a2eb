package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sys/unix"
)

const (
	connections = 99 // of the watchers, and of those who renew leases
	smallBytes  = 256
)

// A store is a cluster that runs already. The kernel tells what its members use.
type store struct {
	Name, Certs string
	Folder      string // on the file system of its data
	Endpoints   []string
	Pids        []int
	Size        struct{ Pods, Updates, Versions, Watchers, Subscribers, Leases, Records, Kept int }

	client    *clientv3.Client // calls all members in turns, as kube-apiserver does
	idleCores float64
	putBytes  atomic.Int64 // of all keys and values so far
	pods      []int64      // the revision of each
	doubts    sync.Map     // the pods whose last write has failed, and may still have taken effect
}

// cpuSeconds reads the CPU clock of each process, since /proc counts in steps of 10 ms.
func (s *store) cpuSeconds() float64 {
	var total time.Duration
	for _, pid := range s.Pids {
		var used unix.Timespec
		clock := int32(-8*pid - 6) // what clock_getcpuclockid(3) returns
		check("read the CPU time of a member of "+s.Name, unix.ClockGettime(clock, &used))
		total += time.Duration(used.Nano())
	}
	return total.Seconds()
}

// proc adds up a field of /proc/PID/FILE over the members.
func (s *store) proc(file, field string) (total float64) {
	for _, pid := range s.Pids {
		total += s.procOf(pid, file, field)
	}
	return total
}

func (s *store) procOf(pid int, file, field string) float64 {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", pid, file))
	_, rest, found := strings.Cut(string(text), "\n"+field+":")
	if err != nil || !found {
		log.Fatalf("cannot read %s of a member of %s (process %d); has it ended?", field, s.Name, pid)
	}
	value, err := strconv.ParseFloat(strings.Fields(rest)[0], 64)
	check("read "+field, err)
	return value
}

// cores returns how many of them the members keep busy during the next moments.
func (s *store) cores(length time.Duration) float64 {
	before, began := s.cpuSeconds(), time.Now()
	time.Sleep(length)
	return (s.cpuSeconds() - before) / time.Since(began).Seconds()
}

// settle waits for flushes and compactions. They belong to the writes before them.
func (s *store) settle() {
	for end := time.Now().Add(20 * time.Second); time.Now().Before(end); {
		if s.cores(300*time.Millisecond) < 1.5*s.idleCores+0.03 {
			return
		}
	}
}

// dial makes clients that stay with one member each. They last as long as the program.
func (s *store) dial(n int) []*clientv3.Client {
	clients := make([]*clientv3.Client, n)
	for i := range clients {
		clients[i] = connect(s.Certs, s.Endpoints[i%len(s.Endpoints)])
	}
	return clients
}

func (s *store) put(ctx context.Context, key string, size int, options ...clientv3.OpOption) error {
	s.putBytes.Add(int64(len(key) + size))
	_, err := s.client.Put(ctx, key, randomValue(size), options...)
	return err
}

// get reads a key that must be there.
func (s *store) get(ctx context.Context, key string, options ...clientv3.OpOption) (*clientv3.GetResponse, error) {
	got, err := s.client.Get(ctx, key, options...)
	if err != nil {
		return nil, err
	}
	return got, expect("the number of keys named "+key, len(got.Kvs), 1)
}

// count checks how many keys have this prefix, and returns the store's revision.
func (s *store) count(ctx context.Context, prefix string, wanted int) (int64, error) {
	got, err := s.client.Get(ctx, prefix, clientv3.WithPrefix(), clientv3.WithCountOnly())
	if err != nil {
		return 0, err
	}
	return got.Header.Revision, expect("the count of "+prefix, int(got.Count), wanted)
}
