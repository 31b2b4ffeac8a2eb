// What service discovery asks of its store: many watchers, and many leases.

package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	settings  family = "/settings/"
	services  family = "/services/"
	instances family = "/instances/"
)

func (c *contest) openWatches() map[*store]*watches {
	all := map[*store]*watches{}
	for _, s := range c.Stores {
		all[s] = openWatches(s.dial(connections)...)
	}
	return all
}

// ownKeys has watchers of one key each, so that a put concerns only one of them.
func ownKeys(c *contest) {
	all := c.openWatches()
	c.measure("watchers of own keys: begin", "a watch", func(s *store, round int) (int, error) {
		return c.share(s.Size.Watchers, round, connections, func(ctx context.Context, worker, i int) error {
			return all[s].add(ctx, worker, &pb.WatchCreateRequest{Key: []byte(settings.key(i))})
		})
	})
	for _, writers := range []int{1, 32} {
		c.measure("watchers of own keys: put, "+writersOf(writers), "a put", func(s *store, _ int) (int, error) {
			return all[s].await(repeat(turnLength, writers, func(ctx context.Context, _, _ int) error {
				return all[s].expect(1, s.put(ctx, settings.key(rand.N(s.Size.Watchers)), smallBytes))
			}))
		})
	}
	if c.Growth {
		const row = "watchers of own keys: get"
		c.unmeasured(row, func(_ context.Context, s *store) error { return services.fill(s, pageKeys) })
		c.measureReads(row, "a get", 1, func(ctx context.Context, s *store) error {
			return errorOf(s.get(ctx, services.key(rand.N(pageKeys))))
		})
		c.measureLists("watchers of own keys: list 500 keys", services, func(*store) int { return pageKeys })
	}
	c.memory("with the watchers of own keys")
}

// fanOut has watchers of one prefix, so that a put concerns all of them.
func fanOut(c *contest) {
	all := c.openWatches()
	c.unmeasured("watchers of one prefix: begin", func(_ context.Context, s *store) error {
		return errorOf(each(s.Size.Subscribers, connections, func(ctx context.Context, worker, _ int) error {
			return all[s].add(ctx, worker, prefixWatch(string(services)))
		}))
	})
	for _, writers := range []int{1, 16} {
		c.measure("watchers of one prefix: 1 KB, "+writersOf(writers), "an event", func(s *store, _ int) (int, error) {
			puts, err := all[s].await(each(20+10*writers, writers, func(ctx context.Context, _, i int) error {
				err := all[s].expect(s.Size.Subscribers, s.put(ctx, services.key(i), 1<<10))
				if writers == 1 { // no two events can then share a message
					_, err = all[s].await(1, err)
				}
				return err
			}))
			return puts * s.Size.Subscribers, err
		})
	}
	c.memory("with the watchers of one prefix")
}

func writersOf(n int) string {
	if n == 1 {
		return "1 writer"
	}
	return fmt.Sprint(n, " writers")
}

func leases(c *contest) {
	const ttlSeconds = 3600
	ids := map[*store][]clientv3.LeaseID{}
	for _, s := range c.Stores {
		ids[s] = make([]clientv3.LeaseID, s.Size.Leases)
	}
	c.measureWrites("leases: grant and put", "a lease", func(s *store, round int) (int, error) {
		return c.share(s.Size.Leases, round, 64, func(ctx context.Context, _, i int) error {
			lease, err := s.client.Grant(ctx, ttlSeconds)
			if err != nil {
				return err
			}
			ids[s][i] = lease.ID
			return s.put(ctx, instances.key(i), smallBytes, clientv3.WithLease(lease.ID))
		})
	})
	c.unmeasured("leases: grant and put", func(ctx context.Context, s *store) error {
		return errorOf(s.count(ctx, string(instances), s.Size.Leases))
	})
	renewals(c, ids)
	c.measureWrites("leases: revoke", "a lease", func(s *store, round int) (int, error) {
		return c.share(s.Size.Leases, round, 64, func(ctx context.Context, _, i int) error {
			return errorOf(s.client.Revoke(ctx, ids[s][i]))
		})
	})
	c.unmeasured("leases: revoke", func(ctx context.Context, s *store) error {
		return errorOf(s.count(ctx, string(instances), 0))
	})
}

// renewals keeps its streams open, as clients do. KeepAliveOnce would open one for each renewal.
func renewals(c *contest, ids map[*store][]clientv3.LeaseID) {
	open, end := context.WithCancel(context.Background())
	defer end()
	streams := map[*store][]pb.Lease_LeaseKeepAliveClient{}
	for _, s := range c.Stores {
		for _, client := range s.dial(connections) {
			stream, err := pb.NewLeaseClient(client.ActiveConnection()).LeaseKeepAlive(open)
			check("open a stream of renewals", err)
			streams[s] = append(streams[s], stream)
		}
	}
	c.measure("leases: keep alive", "a renewal", func(s *store, _ int) (int, error) {
		defer time.AfterFunc(patience, end).Stop() // Recv has no deadline of its own
		return repeat(turnLength, connections, func(_ context.Context, worker, i int) error {
			// If this fails, Recv says why.
			streams[s][worker].Send(&pb.LeaseKeepAliveRequest{ID: int64(ids[s][i%len(ids[s])])})
			got, err := streams[s][worker].Recv()
			if err != nil {
				return err
			}
			return expect("whether a lease lives", got.TTL > 0, true)
		})
	})
}
