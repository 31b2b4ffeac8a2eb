// A state of gigabytes: filled in random order, with values that cannot be compressed.

package main

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	records     family = "/registry/configmaps/default/record-"
	recordBytes        = 4096
	recordsAPut        = 20
)

// putRecords writes these records, several in one transaction, and returns their number.
func (s *store) putRecords(chosen []int) (int, error) {
	_, err := each((len(chosen)+recordsAPut-1)/recordsAPut, 16, func(ctx context.Context, _, i int) error {
		var puts []clientv3.Op
		for _, record := range chosen[i*recordsAPut : min(len(chosen), (i+1)*recordsAPut)] {
			puts = append(puts, clientv3.OpPut(records.key(record), randomValue(recordBytes)))
			s.putBytes.Add(int64(len(records.key(record)) + recordBytes))
		}
		return errorOf(s.client.Txn(ctx).Then(puts...).Commit())
	})
	return len(chosen), err
}

// peakHeap returns a function that ends the sampling, and reports the largest heap that a member has had.
func (c *contest) peakHeap() func(row string) {
	peaks, done := map[*store]float64{}, make(chan struct{})
	var sampler sync.WaitGroup
	sampler.Go(func() {
		for {
			for _, s := range c.Stores {
				for _, pid := range s.Pids {
					peaks[s] = max(peaks[s], s.procOf(pid, "status", "RssAnon")/1024)
				}
			}
			select {
			case <-done:
				return
			case <-time.After(100 * time.Millisecond):
			}
		}
	})
	return func(row string) {
		close(done)
		sampler.Wait()
		for _, s := range c.Stores {
			answer(figure{Row: row, Unit: "MB of heap at a member's peak", System: s.Name, Value: peaks[s]})
		}
	}
}

func largeState(c *contest) {
	defer c.peakHeap()("large state")
	n := c.Stores[0].Size.Records
	order := rand.Perm(n)
	write := func(row string, chosen []int) {
		c.measureWrites("large state: "+row, "a key", func(s *store, round int) (int, error) {
			return s.putRecords(chosen[len(chosen)*round/c.Rounds : len(chosen)*(round+1)/c.Rounds])
		})
	}
	write("fill nine tenths", order[n/10:])
	write("the last tenth", order[:n/10])
	write("overwrite a tenth", order[n-n/10:])
	c.measureReads("large state: get, 32 readers", "a get", 32, func(ctx context.Context, s *store) error {
		got, err := s.get(ctx, records.key(rand.N(n)))
		if err != nil {
			return err
		}
		return expect("the size of a value", len(got.Kvs[0].Value), recordBytes)
	})
	c.measureReads("large state: count", "a count", 1, func(ctx context.Context, s *store) error {
		return errorOf(s.count(ctx, string(records), n))
	})
}
