// How long single callers of a quiet cluster wait.

package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

// Each of these clients stays with one member.
type seats struct {
	leader    *clientv3.Client
	followers []*clientv3.Client
	events    []clientv3.WatchChan   // of one key: at the leader, and at the first follower
	sessions  []*concurrency.Session // one at each follower
}

func takeSeats(s *store) *seats {
	at, ctx := &seats{}, context.Background()
	for i, client := range s.dial(len(s.Endpoints)) {
		status, err := client.Status(ctx, s.Endpoints[i])
		check("ask "+s.Name+" for its leader", err)
		if status.Leader == status.Header.MemberId {
			at.leader = client
			continue
		}
		session, err := concurrency.NewSession(client)
		check("grant a lease", err)
		at.followers, at.sessions = append(at.followers, client), append(at.sessions, session)
	}
	check("find one leader of "+s.Name, expect("the number of followers", len(at.followers), len(s.Endpoints)-1))
	for _, client := range []*clientv3.Client{at.leader, at.followers[0]} {
		at.events = append(at.events, client.Watch(ctx, "/quiet"))
	}
	return at
}

func awaitEvent(ctx context.Context, events clientv3.WatchChan) error {
	select {
	case got := <-events:
		return expect("the number of events", len(got.Events), 1)
	case <-ctx.Done():
		return ctx.Err()
	}
}

// A sample fills in one time for each row.
type sample func(ctx context.Context, at *seats, took []time.Duration) error

func timed(call func(context.Context, *seats) error) sample {
	return func(ctx context.Context, at *seats, took []time.Duration) error {
		began := time.Now()
		err := call(ctx, at)
		took[0] = time.Since(began)
		return err
	}
}

func putAndWatch(ctx context.Context, at *seats, took []time.Duration) error {
	began, ends := time.Now(), make(chan error)
	for i, events := range at.events {
		go func() {
			err := awaitEvent(ctx, events)
			took[1+i] = time.Since(began)
			ends <- err
		}()
	}
	err := errorOf(at.leader.Put(ctx, "/quiet", "v"))
	took[0] = time.Since(began)
	err = errors.Join(err, <-ends, <-ends)
	began = time.Now()
	err = errors.Join(err, errorOf(at.followers[1].Get(ctx, "/quiet")))
	took[3] = time.Since(began)
	return err
}

func expire(ctx context.Context, at *seats, took []time.Duration) error {
	events := at.followers[0].Watch(ctx, "/leased", clientv3.WithFilterPut())
	asked := time.Now()
	lease, err := at.leader.Grant(ctx, 2)
	if err != nil {
		return err
	}
	err = errors.Join(errorOf(at.leader.Put(ctx, "/leased", "v", clientv3.WithLease(lease.ID))), awaitEvent(ctx, events))
	took[0] = time.Since(asked) - time.Duration(lease.TTL)*time.Second
	return err
}

func contend(_ context.Context, at *seats) error {
	return errorOf(each(2, 2, func(ctx context.Context, _, i int) error {
		mutex := concurrency.NewMutex(at.sessions[i], "/mutex")
		if err := mutex.Lock(ctx); err != nil {
			return err
		}
		time.Sleep(5 * time.Millisecond)
		return mutex.Unlock(ctx)
	}))
}

type stopwatch struct {
	*contest
	seated []*seats
}

// medians reports those of each round. The stores take turns within the pause, so that no two calls meet.
func (c stopwatch) medians(pause time.Duration, count int, take sample, rows ...string) {
	for round := range c.Rounds {
		samples, failures := make([][][]time.Duration, len(c.Stores)), make([]string, len(c.Stores))
		for n := range count * len(c.Stores) {
			time.Sleep(pause / time.Duration(len(c.Stores)))
			i, took := n%len(c.Stores), make([]time.Duration, len(rows))
			ctx, cancel := context.WithTimeout(context.Background(), patience)
			if failures[i] == "" {
				if err := take(ctx, c.seated[i], took); err != nil {
					failures[i] = err.Error()
				}
			}
			cancel()
			samples[i] = append(samples[i], took)
		}
		for r, row := range rows {
			for i, s := range c.Stores {
				slices.SortFunc(samples[i], func(a, b []time.Duration) int { return int(a[r] - b[r]) })
				answer(figure{Row: row, Unit: "ms", System: s.Name, Turn: round + 1, Failure: failures[i],
					Value: 1000 * samples[i][count/2][r].Seconds()})
			}
		}
	}
}

func quiet(c *contest) {
	clock := stopwatch{contest: c}
	for _, s := range c.Stores {
		clock.seated = append(clock.seated, takeSeats(s))
	}
	// The pauses are no multiples of a heartbeat.
	const short = 23 * time.Millisecond
	job := func(row string, call func(context.Context, *seats) error) { clock.medians(short, 15, timed(call), row) }
	put := func(ctx context.Context, at *seats) error { return errorOf(at.followers[0].Put(ctx, "/job", "v")) }
	job("at a follower: put", put)
	job("at a follower: put, serializable get", func(ctx context.Context, at *seats) error {
		return errors.Join(put(ctx, at), errorOf(at.followers[0].Get(ctx, "/job", clientv3.WithSerializable())))
	})
	job("at a follower: grant, renew", func(ctx context.Context, at *seats) error {
		lease, err := at.followers[0].Grant(ctx, 600)
		if err != nil {
			return err
		}
		return errorOf(at.followers[0].KeepAliveOnce(ctx, lease.ID))
	})
	job("at a follower: begin a watch", func(ctx context.Context, at *seats) error {
		return expect("a created watch", (<-at.followers[0].Watch(ctx, "/job", clientv3.WithCreatedNotify())).Created, true)
	})
	job("two clients hold a lock for 5 ms each", contend)
	clock.medians(short, 3, expire, "from a lease's expiry to its event")
	for i, pause := range []time.Duration{short, 1013 * time.Millisecond, 12007 * time.Millisecond} {
		after := fmt.Sprintf("after %v: ", pause)
		clock.medians(pause, []int{101, 9, 3}[i], putAndWatch,
			after+"put", after+"event at the leader", after+"event at a follower", after+"get at a follower")
	}
}
