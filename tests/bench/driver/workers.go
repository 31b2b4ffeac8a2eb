package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"sync"
	"sync/atomic"
	"time"
)

const (
	patience = time.Minute // for a call, and for events
	attempts = 3
)

var errWrong = errors.New("wrong answer")

// expect returns an error unless a store has answered what it must.
func expect[T comparable](what string, got, wanted T) error {
	if got != wanted {
		return fmt.Errorf("%w: %s is %v, not %v", errWrong, what, got, wanted)
	}
	return nil
}

func errorOf[T any](_ T, err error) error { return err }

// A job is told which worker does it, and its number.
type job func(ctx context.Context, worker, i int) error

// each does the jobs 0 to n-1.
func each(n, workers int, do job) (int, error) {
	return work(workers, func(i int) bool { return i < n }, do)
}

// repeat does jobs for some time, and at least one.
func repeat(length time.Duration, workers int, do job) (int, error) {
	end := time.Now().Add(length)
	return work(workers, func(i int) bool { return i == 0 || time.Now().Before(end) }, do)
}

// work returns how many jobs were done. It ends at the first one that fails for good.
func work(workers int, isDue func(i int) bool, do job) (int, error) {
	ctx, fail := context.WithCancelCause(context.Background())
	defer fail(nil)
	var begun, done atomic.Int64
	var group sync.WaitGroup
	for worker := range workers {
		group.Go(func() {
			for ctx.Err() == nil {
				i := int(begun.Add(1) - 1)
				if !isDue(i) {
					return
				}
				if err := insist(ctx, worker, i, do); err != nil {
					fail(err)
					return
				}
				done.Add(1)
			}
		})
	}
	group.Wait()
	return int(done.Load()), context.Cause(ctx)
}

// insist repeats a job that has failed, so that one election does not spoil all later loads. A wrong answer is final.
func insist(ctx context.Context, worker, i int, do job) error {
	for attempt := 1; ; attempt++ {
		limited, cancel := context.WithTimeout(ctx, patience)
		err := do(limited, worker, i)
		cancel()
		if err == nil || errors.Is(err, errWrong) || attempt == attempts || ctx.Err() != nil {
			return err
		}
		log.Printf("a call is repeated: %v", err)
		time.Sleep(time.Second)
	}
}
