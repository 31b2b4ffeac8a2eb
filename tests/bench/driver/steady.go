// What a cluster costs at fixed rates, where no batch hides the cost of a message.

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// A steadyLoad has a client and a watch at each member.
type steadyLoad struct {
	*store
	clients   []*clientv3.Client
	watches   *watches
	compacted int64
}

// halfRandom compresses as the objects of Kubernetes do.
func halfRandom(size int) string { return randomValue(size/2) + strings.Repeat(" ", size/2) }

func (l *steadyLoad) prepare(ctx context.Context) error {
	_, err := each(l.Size.Pods/2, 64, func(ctx context.Context, _, i int) error {
		return errorOf(l.client.Put(ctx, pods.key(i), halfRandom(4096)))
	})
	watch := prefixWatch("/registry/")
	watch.PrevKv = true
	for i, client := range l.clients {
		// After this get, the member has all pods.
		err = errors.Join(err, errorOf(client.Get(ctx, "/ready")), l.watches.add(ctx, i, watch))
	}
	err = errors.Join(err, l.compact(ctx))
	time.Sleep(12 * time.Second) // for the flush that follows a pause of writes
	l.settle()
	return err
}

// compact removes the history so far.
func (l *steadyLoad) compact(ctx context.Context) error {
	got, err := l.get(ctx, "/ready")
	if err != nil || got.Header.Revision == l.compacted {
		return err
	}
	l.compacted = got.Header.Revision
	return errorOf(l.client.Compact(ctx, l.compacted))
}

// run begins so many updates a second, and as many gets, at random times that are the same for each store. Seven in ten
// are of nodes' leases. It returns the milliseconds that each call took.
func (l *steadyLoad) run(ctx context.Context, rate float64, length time.Duration) (map[string][]float64, error) {
	var group sync.WaitGroup
	var mutex sync.Mutex
	var failure error
	tookMs, draw, began := map[string][]float64{}, rand.New(rand.NewPCG(1, 2)), time.Now()
	for due := 0.0; rate > 0 && due < length.Seconds(); due += draw.ExpFloat64() / (2 * rate) {
		time.Sleep(time.Until(began.Add(time.Duration(due * 1e9))))
		key, size := nodes.key(draw.IntN(1+l.Size.Pods/20)), 500
		if draw.IntN(10) < 3 {
			key, size = pods.key(draw.IntN(1+l.Size.Pods/2)), 4096
		}
		client, call := l.clients[draw.IntN(len(l.clients))], []string{"update", "get"}[draw.IntN(2)]
		group.Go(func() {
			var err error
			asked := time.Now()
			if call == "get" {
				_, err = client.Get(ctx, key)
			} else {
				_, err = client.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(key), ">", -1)).
					Then(clientv3.OpPut(key, halfRandom(size))).Else(clientv3.OpGet(key)).Commit()
				err = l.watches.expect(len(l.clients), err)
			}
			mutex.Lock()
			defer mutex.Unlock()
			tookMs[call], failure = append(tookMs[call], 1000*time.Since(asked).Seconds()), cmp.Or(failure, err)
		})
	}
	group.Wait()
	time.Sleep(time.Until(began.Add(length)))
	return tookMs, errorOf(l.watches.await(0, failure))
}

// turn reports all CPU time of the members. What the compaction of its history costs afterwards counts, too.
func (l *steadyLoad) turn(rate float64, round int) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	length := min(8*time.Second, time.Duration(l.Size.Pods)*time.Millisecond)
	before, began := l.cpuSeconds(), time.Now()
	tookMs, err := l.run(ctx, rate, length)
	if err == nil && rate > 0 {
		err = l.compact(ctx)
		time.Sleep(3 * time.Second) // Holdfast keeps compacted changes a while for its watches
		l.settle()
	}
	used := l.cpuSeconds() - before - l.idleCores*(time.Since(began)-length).Seconds()
	report := func(unit string, value float64) {
		result := figure{Row: fmt.Sprintf("steady, %g updates a second", rate), Unit: unit, System: l.Name, Turn: round + 1,
			Value: value}
		if err != nil {
			result.Failure = err.Error()
		}
		answer(result)
	}
	report("CPU ms a second", 1000*used/length.Seconds())
	for _, call := range []string{"update", "get"} {
		if ms := tookMs[call]; len(ms) > 0 {
			slices.Sort(ms)
			report(call+": median ms", ms[len(ms)/2])
			report(call+": p99 ms", ms[len(ms)*99/100])
		}
	}
	if rate == 0 {
		l.idleCores = used / length.Seconds()
	}
}

func steady(c *contest) {
	var all []*steadyLoad
	c.unmeasured("steady", func(ctx context.Context, s *store) error {
		clients := s.dial(len(s.Endpoints))
		all = append(all, &steadyLoad{store: s, clients: clients, watches: openWatches(clients...)})
		return all[len(all)-1].prepare(ctx)
	})
	for _, rate := range []float64{0, 2, 20, 200, 1000} {
		for round := range c.Rounds {
			for _, load := range all {
				load.turn(rate, round)
			}
			slices.Reverse(all)
		}
	}
}
