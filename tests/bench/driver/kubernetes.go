// What kube-apiserver asks of its store.

package main

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	pods  family = "/registry/pods/default/frontend-5d8f7b9c64-"
	nodes family = "/registry/leases/kube-node-lease/worker-"
)

// writePod writes 2 to 8 KB if the pod is unchanged.
func (s *store) writePod(ctx context.Context, i int) error {
	key, value := pods.key(i), randomValue(2<<10+rand.N(6<<10))
	got, err := s.client.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(key), "=", s.pods[i])).
		Then(clientv3.OpPut(key, value)).Else(clientv3.OpGet(key)).Commit()
	if err != nil {
		s.doubts.Store(i, true)
		return err
	}
	s.putBytes.Add(int64(len(key) + len(value)))
	if got.Succeeded {
		s.pods[i] = got.Header.Revision
		return nil
	}
	found := got.Responses[0].GetResponseRange().GetKvs()
	if _, hadFailed := s.doubts.LoadAndDelete(i); hadFailed && len(found) == 1 {
		s.pods[i] = found[0].ModRevision // the attempt before has taken effect
		return nil
	}
	return expect("the outcome of the compare of "+key, got.Succeeded, true)
}

// createPods does so only for the first load that needs them.
func createPods(c *contest) {
	if c.Stores[0].pods != nil {
		return
	}
	order := map[*store][]int{}
	for _, s := range c.Stores {
		s.pods, order[s] = make([]int64, s.Size.Pods), rand.Perm(s.Size.Pods)
	}
	c.measureWrites("create pods, 64 writers", "a write", func(s *store, round int) (int, error) {
		return c.share(s.Size.Pods, round, 64, func(ctx context.Context, _, i int) error { return s.writePod(ctx, order[s][i]) })
	})
}

// updatePods writes n different pods, while a watch gets each with its previous value.
func (s *store) updatePods(n, writers int) (int, error) {
	w, watch := openWatches(s.client), prefixWatch(string(pods))
	defer w.end(nil)
	begin := func(ctx context.Context, _, _ int) error {
		// Other loads write under this prefix, too. So the watch begins after the store's revision, not the pods'.
		now, err := s.get(ctx, pods.key(0), clientv3.WithKeysOnly())
		if err != nil {
			return err
		}
		watch.PrevKv, watch.StartRevision = true, now.Header.Revision+1
		return w.add(ctx, 0, watch)
	}
	if _, err := each(1, 1, begin); err != nil {
		return 0, err
	}
	chosen := rand.Perm(len(s.pods))[:min(n, len(s.pods))]
	return w.await(each(len(chosen), writers, func(ctx context.Context, _, i int) error {
		return w.expect(1, s.writePod(ctx, chosen[i]))
	}))
}

func podWrites(c *contest) {
	createPods(c)
	c.measureWrites("update pods, 64 writers", "a write", func(s *store, _ int) (int, error) {
		return s.updatePods(s.Size.Updates, 64)
	})
	c.measure("update pods, 1 writer", "a write", func(s *store, _ int) (int, error) {
		return s.updatePods(1+s.Size.Updates/15, 1)
	})
	c.memory("after the updates")
}

func podCounts(c *contest) {
	const row = "count the pods again, while one comes and goes"
	counts := 0
	c.measureReads("count the pods for the first time", "a count", 1, func(ctx context.Context, s *store) error {
		counts++ // each range begins at another place before the first pod
		got, err := s.client.Get(ctx, fmt.Sprint(pods, ".", counts), clientv3.WithRange(pods.key(len(s.pods))),
			clientv3.WithCountOnly())
		if err != nil {
			return err
		}
		return expect("the count of the pods", int(got.Count), len(s.pods))
	})
	// The client asks the members in turn, so each sees a write between two of its counts. The figure includes it.
	c.measure(row, "a count", func(s *store, _ int) (int, error) {
		extra, members := pods.key(len(s.pods)), len(s.Endpoints)
		countAtEach := func(ctx context.Context, wanted int) (err error) {
			for i := 0; i < members && err == nil; i++ {
				_, err = s.count(ctx, string(pods), wanted)
			}
			return err
		}
		done, err := repeat(turnLength, 1, func(ctx context.Context, _, _ int) error {
			return cmp.Or(s.put(ctx, extra, smallBytes), countAtEach(ctx, len(s.pods)+1),
				errorOf(s.client.Delete(ctx, extra)), countAtEach(ctx, len(s.pods)))
		})
		return done * 2 * members, err
	})
}

func podReads(c *contest) {
	createPods(c)
	get := func(ctx context.Context, s *store) error {
		i := rand.N(len(s.pods))
		got, err := s.get(ctx, pods.key(i))
		if err != nil {
			return err
		}
		return expect("the revision of a pod", got.Kvs[0].ModRevision, s.pods[i])
	}
	c.measureReads("get a pod, 64 readers", "a get", 64, get)
	c.measureReads("get a pod, 1 reader", "a get", 1, get)
	podCounts(c)
	c.measureReads("first page of the pods, with their count", "a page", 1, func(ctx context.Context, s *store) error {
		return errorOf(pods.page(ctx, s, 0, len(s.pods), pageKeys))
	})
	c.measureLists("list the pods in pages", pods, func(s *store) int { return len(s.pods) })
	if c.Growth {
		c.measureReads("a range of 500 pods", "a page", 1, func(ctx context.Context, s *store) error {
			first := rand.N(max(1, len(s.pods)-pageKeys))
			return errorOf(pods.page(ctx, s, first, min(first+pageKeys, len(s.pods)), pageKeys))
		})
		return
	}
	c.measureReads("list the pods' names", "a list", 1, func(ctx context.Context, s *store) error {
		return errorOf(pods.page(ctx, s, 0, len(s.pods), 0, clientv3.WithKeysOnly()))
	})
	c.measureReads("list the pods as a stream", "a list", 1, func(ctx context.Context, s *store) error {
		return pods.stream(ctx, s, len(s.pods))
	})
	c.measureReads("list up to 10,000 pods at once", "a list", 1, func(ctx context.Context, s *store) error {
		return errorOf(pods.page(ctx, s, 0, min(len(s.pods), 10_000), 0))
	})
	c.memory("after the lists")
}

// compaction lets each turn remove as many versions as it writes: those of the turn before.
func compaction(c *contest) {
	const row = "update pods while compacting, 64 writers"
	createPods(c)
	update := func(s *store, _ int) (int, error) {
		ctx, cancel := context.WithTimeout(context.Background(), patience)
		defer cancel()
		revision, compacted := slices.Max(s.pods), make(chan error)
		go func() { compacted <- errorOf(s.client.Compact(ctx, revision)) }()
		done, err := s.updatePods(s.Size.Updates, 64)
		if err = cmp.Or(err, <-compacted); err != nil {
			return done, err
		}
		time.Sleep(2 * time.Second) // a store may keep the history a little longer for its watches
		_, err = s.client.Get(ctx, pods.key(0), clientv3.WithRev(revision-1))
		return done, expect("the error of a read before the compaction", err, rpctypes.ErrCompacted)
	}
	c.unmeasured(row, func(_ context.Context, s *store) error {
		defer s.settle()
		return errorOf(update(s, 0))
	})
	c.measureWrites(row, "a write", update)
}

// hotKey writes one of 1,000 keys again and again. It is in the second page of their list.
func hotKey(c *contest) {
	const keys, row = 1000, "hot key: put, 256 writers"
	hot, created := nodes.key(750), map[*store]int64{}
	c.unmeasured(row, func(ctx context.Context, s *store) (err error) {
		if err = nodes.fill(s, keys); err == nil {
			created[s], err = s.count(ctx, string(nodes), keys)
		}
		return err
	})
	c.measureWrites(row, "a put", func(s *store, round int) (int, error) {
		return c.share(s.Size.Versions, round, 256, func(ctx context.Context, _, _ int) error { return s.put(ctx, hot, smallBytes) })
	})
	c.measureReads("hot key: get", "a get", 1, func(ctx context.Context, s *store) error {
		got, err := s.get(ctx, hot)
		if err != nil {
			return err
		}
		// A put that was repeated may have made two versions.
		return expect("the version", min(int(got.Kvs[0].Version), s.Size.Versions+1), s.Size.Versions+1)
	})
	c.measureReads("hot key: get its oldest version", "a get", 1, func(ctx context.Context, s *store) error {
		got, err := s.get(ctx, hot, clientv3.WithRev(created[s]))
		if err != nil {
			return err
		}
		return expect("the version", got.Kvs[0].Version, 1)
	})
	c.measureLists("hot key: list it with 999 others", nodes, func(*store) int { return keys })
	c.memory("with the hot key")
}
