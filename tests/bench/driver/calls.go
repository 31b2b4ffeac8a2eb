// Plain puts and gets of random keys, as many as one member takes.

package main

import (
	"context"
	"fmt"
	"log"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

type keySpace struct {
	Endpoint, Certs  string
	Keys, ValueBytes int
}

// benchKey is the same as in `holdfast bench`.
func benchKey(i int) string { return fmt.Sprintf("bench/%012d", i) }

// filling writes each key once.
type filling struct{ keySpace }

func (f *filling) run() {
	const batch = 100 // both stores allow 128 operations in a transaction
	client := connect(f.Certs, f.Endpoint)
	_, err := each((f.Keys+batch-1)/batch, 16, func(ctx context.Context, _, i int) error {
		var puts []clientv3.Op
		for key := i * batch; key < min((i+1)*batch, f.Keys); key++ {
			puts = append(puts, clientv3.OpPut(benchKey(key), randomValue(f.ValueBytes)))
		}
		_, err := client.Txn(ctx).Then(puts...).Commit()
		return err
	})
	check("write the keys", err)
}

// calling lets each client make one call after the other.
type calling struct {
	keySpace
	Call                 string // put or get
	Clients, Connections int
	Seconds              float64
}

func (c *calling) run() {
	connections := make([]*clientv3.Client, c.Connections)
	_, err := each(c.Connections, c.Connections, func(ctx context.Context, _, i int) error {
		connections[i] = connect(c.Certs, c.Endpoint)
		_, err := connections[i].Get(ctx, benchKey(0))
		return err
	})
	check("connect", err)
	var failed atomic.Int64
	tookMs, began := make([][]float64, c.Clients), time.Now()
	repeat(time.Duration(c.Seconds*float64(time.Second)), c.Clients, func(ctx context.Context, client, _ int) error {
		sent := time.Now()
		if err := c.call(ctx, connections[client%c.Connections]); err == nil {
			tookMs[client] = append(tookMs[client], 1000*time.Since(sent).Seconds())
		} else if failed.Add(1) == 1 {
			log.Printf("the first call that failed: %v", err)
		}
		return nil
	})
	seconds, all := time.Since(began).Seconds(), slices.Concat(tookMs...)
	if len(all) == 0 {
		log.Fatal("no call succeeded")
	}
	slices.Sort(all)
	latencyMs := map[string]float64{}
	for _, percentile := range []float64{50, 90, 99, 99.9} {
		latencyMs[fmt.Sprint(percentile)] = all[int(float64(len(all))*percentile/100)]
	}
	answer(map[string]any{"calls": len(all), "failed": failed.Load(), "per_second": float64(len(all)) / seconds,
		"latency_ms": latencyMs, "slowest_ms": all[len(all)-1]})
}

func (c *calling) call(ctx context.Context, client *clientv3.Client) error {
	key := benchKey(rand.N(c.Keys))
	if c.Call == "put" {
		_, err := client.Put(ctx, key, randomValue(c.ValueBytes))
		return err
	}
	got, err := client.Get(ctx, key)
	if err == nil && (len(got.Kvs) != 1 || len(got.Kvs[0].Value) != c.ValueBytes) {
		log.Fatalf("%v: %s has no value of %d bytes", errWrong, key, c.ValueBytes)
	}
	return err
}
