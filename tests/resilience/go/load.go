package main

import (
	"bufio"
	"context"
	crand "crypto/rand"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime/debug"
	"slices"
	"strconv"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

const keys = 10_000

// What happened between two orders.
type window struct {
	Rate          float64   `json:"rate"` // acknowledged puts a second
	Failed        int       `json:"failed"`
	P99Ms         *float64  `json:"p99_ms"` // of the puts that ended, also by failing
	MaxGapMs      float64   `json:"max_gap_ms"`
	LeaderChanges []float64 `json:"leader_changes"` // seconds since the window began
}

type recorder struct {
	sync.Mutex
	window
	began, lastAck time.Time
	latenciesMs    []float64
	valueBytes     int
}

// load puts keys with etcd's own client, at the endpoints that follow the flags. Each order ends a window. One that
// is a number also sets a new rate.
func load(args []string) {
	flags := flag.NewFlagSet("load", flag.ExitOnError)
	certs := flags.String("certs", "", "the folder with ca.crt, tls.crt and tls.key")
	writers := flags.Int("writers", 0, "so many writers put one key after the other")
	rate := flags.Int("rate", 0, "so many puts begin in a second, whatever became of the earlier ones")
	timeout := flags.Duration("timeout", 0, "of a put")
	size := flags.Int("bytes", 256, "of a value")
	attempts := flags.Int("attempts", 1, "of each put that begins by the rate")
	flags.Parse(args)
	debug.SetGCPercent(1000) // the client shares the CPU with the members

	clients := connect(*certs, flags.Args())
	r := &recorder{began: time.Now(), lastAck: time.Now(), valueBytes: *size}
	for i := range *writers {
		go func() {
			for {
				r.put(clients[i%len(clients)], *timeout)
			}
		}()
	}
	ticker := time.NewTicker(time.Hour)
	setRate := func(rate float64) {
		if ticker.Stop(); rate > 0 {
			ticker.Reset(time.Duration(float64(time.Second) / rate))
		}
	}
	setRate(float64(*rate))
	go func() {
		for range ticker.C {
			go func(client *clientv3.Client) {
				for left := *attempts; left > 0 && !r.put(client, *timeout); left-- {
					time.Sleep(100 * time.Millisecond)
				}
			}(clients[rand.N(len(clients))])
		}
	}()
	go r.watchLeader(clientv3.RetryMaintenanceClient(clients[0], clients[0].ActiveConnection()))
	for orders := bufio.NewScanner(os.Stdin); orders.Scan(); {
		if rate, err := strconv.ParseFloat(orders.Text(), 64); err == nil {
			setRate(rate)
		}
		answer(r.endWindow())
	}
}

// connect makes a client for each endpoint.
func connectToAll(certs string, endpoints []string) *clientv3.Client {
	files := transport.TLSInfo{TrustedCAFile: certs + "/ca.crt", CertFile: certs + "/tls.crt", KeyFile: certs + "/tls.key"}
	tls, err := files.ClientConfig()
	check("read the certificates", err)
	client, err := clientv3.New(clientv3.Config{Endpoints: endpoints, TLS: tls, Logger: zap.NewNop()})
	check("make a client", err)
	return client
}

// connect makes one client for each endpoint.
func connect(certs string, endpoints []string) []*clientv3.Client {
	var clients []*clientv3.Client
	for _, endpoint := range endpoints {
		clients = append(clients, connectToAll(certs, []string{endpoint}))
	}
	return clients
}

func (r *recorder) put(client *clientv3.Client, timeout time.Duration) bool {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	value := make([]byte, r.valueBytes)
	crand.Read(value)
	began := time.Now()
	_, err := client.Put(ctx, fmt.Sprint("key-", rand.N(keys)), string(value))
	r.Lock()
	r.latenciesMs = append(r.latenciesMs, msSince(began))
	if err == nil {
		r.MaxGapMs, r.lastAck = max(r.MaxGapMs, msSince(r.lastAck)), time.Now()
	} else {
		r.Failed++
	}
	r.Unlock()
	if err != nil {
		time.Sleep(10 * time.Millisecond)
	}
	return err == nil
}

func (r *recorder) watchLeader(member pb.MaintenanceClient) {
	var leader uint64
	for range time.Tick(50 * time.Millisecond) {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		status, err := member.Status(ctx, &pb.StatusRequest{})
		cancel()
		if err != nil || status.Leader == 0 {
			continue
		}
		if leader != 0 && status.Leader != leader {
			r.Lock()
			r.LeaderChanges = append(r.LeaderChanges, time.Since(r.began).Seconds())
			r.Unlock()
		}
		leader = status.Leader
	}
}

func (r *recorder) endWindow() window {
	r.Lock()
	defer r.Unlock()
	ended, count := r.window, len(r.latenciesMs)
	ended.Rate = float64(count-r.Failed) / time.Since(r.began).Seconds()
	ended.MaxGapMs = max(r.MaxGapMs, msSince(r.lastAck))
	ended.LeaderChanges = append([]float64{}, r.LeaderChanges...) // never null
	if count > 0 {
		slices.Sort(r.latenciesMs)
		ended.P99Ms = &r.latenciesMs[count*99/100]
	}
	r.window, r.began, r.latenciesMs = window{}, time.Now(), nil
	return ended
}

func msSince(then time.Time) float64 {
	return 1000 * time.Since(then).Seconds()
}
