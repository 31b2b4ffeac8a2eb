// A load that goes on while old history is removed, which is the steady state of a busy cluster.

package main

import (
	"context"
	"fmt"
	"math/rand/v2"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// lasting has both stores keep as many revisions, and compacts them in the same steps.
func lasting(c *contest) {
	const row, keys, writers, steps = "lasting load with compaction, 1,000 writers", 10_000, 1000, 8
	key := func(i int) string { return fmt.Sprint("/lasting/", i) }
	update := func(s *store, _ int) (int, error) {
		kept := int64(s.Size.Kept)
		return each(s.Size.Kept, writers, func(ctx context.Context, _, i int) error {
			if err := s.put(ctx, key(rand.IntN(keys)), smallBytes); err != nil || i%max(s.Size.Kept/steps, 1) != 0 {
				return err
			}
			got, err := s.client.Get(ctx, key(0))
			if err == nil && got.Header.Revision > kept {
				_, err = s.client.Compact(ctx, got.Header.Revision-kept)
			}
			if err == rpctypes.ErrCompacted { // another writer was faster
				return nil
			}
			return err
		})
	}
	c.unmeasured(row, func(_ context.Context, s *store) error {
		defer s.settle()
		return errorOf(update(s, 0))
	})
	c.measureWrites(row, "a write", update)
	c.unmeasured(row, func(ctx context.Context, s *store) error {
		_, err := s.client.Get(ctx, key(0), clientv3.WithRev(int64(s.Size.Kept/2)))
		return expect("the error of a read of an early revision", err, rpctypes.ErrCompacted)
	})
}
