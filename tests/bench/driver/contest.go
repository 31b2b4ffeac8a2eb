// Lets the stores take turns at each load, and reports what their members have used.

package main

import (
	"context"
	"log"
	"slices"
	"sync"
	"time"
)

// Of a turn that is not a fixed number of calls.
const turnLength = 500 * time.Millisecond

var loads = map[string]func(*contest){
	"idle": idle, "quiet": quiet, "steady": steady, "leases": leases, "watchers": ownKeys, "fanout": fanOut,
	"writes": podWrites, "lists": podReads, "compaction": compaction, "hot": hotKey, "large": largeState,
	"lasting": lasting,
}

type contest struct {
	Stores []*store
	Loads  []string
	Rounds int
	Growth bool // the stores differ in size, so the rows are those whose answers do not
}

// One line of the answer.
type figure struct {
	Row     string  `json:"row"`
	Unit    string  `json:"unit"`
	System  string  `json:"system"`
	Turn    int     `json:"turn"`
	Value   float64 `json:"value"`
	Failure string  `json:"failure"` // if there is one, there is no value
}

// A turn returns how many things it has done. Rounds count from 0.
type turn func(s *store, round int) (int, error)

func (c *contest) run() {
	for _, s := range c.Stores {
		s.client = connect(s.Certs, s.Endpoints...)
		_, err := each(2*len(s.Endpoints), 1, func(ctx context.Context, _, _ int) error { return s.put(ctx, "/ready", 1) })
		check("write to "+s.Name, err)
	}
	// The lowest of three, so that the end of the start does not count.
	c.together(func(s *store) { s.idleCores = min(s.cores(turnLength), s.cores(turnLength), s.cores(turnLength)) })
	for _, name := range c.Loads {
		if loads[name] == nil {
			log.Fatalf("there is no load %s", name)
		}
		loads[name](c)
	}
}

func (c *contest) together(do func(*store)) {
	var group sync.WaitGroup
	for _, s := range c.Stores {
		group.Go(func() { do(s) })
	}
	group.Wait()
}

func idle(c *contest) {
	for round := range c.Rounds {
		c.together(func(s *store) { s.idleCores = s.cores(2 * time.Second) })
		for _, s := range c.Stores {
			answer(figure{Row: "idle", Unit: "CPU ms a second", System: s.Name, Turn: round + 1, Value: 1000 * s.idleCores})
		}
	}
	c.memory("idle")
}

// measure reports the members' CPU time for each thing that a turn does, less what they would have taken anyway.
func (c *contest) measure(row, thing string, do turn) {
	order := slices.Clone(c.Stores)
	for round := range c.Rounds {
		for _, s := range order {
			result := figure{Row: row, Unit: "CPU µs " + thing, System: s.Name, Turn: round + 1}
			before, began := s.cpuSeconds(), time.Now()
			if done, err := do(s, round); err != nil {
				result.Failure = err.Error()
			} else {
				used := s.cpuSeconds() - before - s.idleCores*time.Since(began).Seconds()
				result.Value = 1e6 * used / float64(max(done, 1))
			}
			answer(result)
		}
		slices.Reverse(order)
	}
}

// measureWrites also counts the work that a turn leaves behind, and the bytes that go to the disk. Those are one figure
// for all rounds, since a flush falls into only some of them.
func (c *contest) measureWrites(row, thing string, do turn) {
	written, put := map[*store]float64{}, map[*store]int64{}
	var where string
	c.measure(row, thing, func(s *store, round int) (int, error) {
		var writtenBefore, writtenAfter float64
		writtenBefore, where = s.writtenBytes()
		putBefore := s.putBytes.Load()
		done, err := do(s, round)
		s.settle()
		writtenAfter, _ = s.writtenBytes()
		written[s] += (writtenAfter - writtenBefore) / float64(len(s.Pids))
		put[s] += s.putBytes.Load() - putBefore
		return done, err
	})
	for _, s := range c.Stores {
		if put[s] > 0 {
			answer(figure{Row: row, Unit: "bytes written a byte put, " + where, System: s.Name, Value: written[s] / float64(put[s])})
		}
	}
}

// measureReads makes the same call again and again.
func (c *contest) measureReads(row, thing string, readers int, read func(context.Context, *store) error) {
	c.measure(row, thing, func(s *store, _ int) (int, error) {
		return repeat(turnLength, readers, func(ctx context.Context, _, _ int) error { return read(ctx, s) })
	})
}

// unmeasured prepares a row, or checks what it has left in the store.
func (c *contest) unmeasured(row string, do func(context.Context, *store) error) {
	for _, s := range c.Stores {
		ctx, cancel := context.WithTimeout(context.Background(), patience)
		if err := do(ctx, s); err != nil {
			answer(figure{Row: row, System: s.Name, Failure: err.Error()})
		}
		cancel()
	}
}

// share does this round's part of the jobs 0 to n-1, so that all rounds together do each of them once.
func (c *contest) share(n, round, workers int, do job) (int, error) {
	first, end := n*round/c.Rounds, n*(round+1)/c.Rounds
	return each(end-first, workers, func(ctx context.Context, worker, i int) error { return do(ctx, worker, first+i) })
}

func (c *contest) memory(row string) {
	for _, s := range c.Stores {
		answer(figure{Row: row, Unit: "MB of heap", System: s.Name, Value: s.proc("status", "RssAnon") / 1024})
		answer(figure{Row: row, Unit: "MB at the peak", System: s.Name, Value: s.proc("status", "VmHWM") / 1024})
	}
}
