package main

import (
	"cmp"
	"context"
	"fmt"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

const pageKeys = 500

// A family is a prefix whose keys are numbered from 0, so each answer about them can be checked.
type family string

func (f family) key(i int) string { return fmt.Sprintf("%s%07d", f, i) }

// check returns an error unless the items are the keys from number `first` on, with values if they were asked for.
func (f family) check(items []*mvccpb.KeyValue, first int, haveValues bool) error {
	for i, item := range items {
		if string(item.Key) != f.key(first+i) || (len(item.Value) > 0) != haveValues {
			return fmt.Errorf("%w: %s with %d bytes is in the place of %s", errWrong, item.Key, len(item.Value), f.key(first+i))
		}
	}
	return nil
}

// page reads up to `limit` of the keys from `first` to before `end`, and returns the store's revision.
func (f family) page(ctx context.Context, s *store, first, end, limit int, options ...clientv3.OpOption) (int64, error) {
	get := clientv3.OpGet(f.key(first), append(options, clientv3.WithRange(f.key(end)), clientv3.WithLimit(int64(limit)))...)
	reply, err := s.client.Do(ctx, get)
	if err != nil {
		return 0, err
	}
	got, wanted := reply.Get(), end-first
	if limit > 0 {
		wanted = min(wanted, limit)
	}
	return got.Header.Revision, cmp.Or(expect("the count", int(got.Count), end-first),
		expect("the length of a page", len(got.Kvs), wanted), f.check(got.Kvs, first, !get.IsKeysOnly()))
}

// list reads n keys as kube-apiserver does: the later pages at the revision of the first. It returns their number.
func (f family) list(s *store, n int) (int, error) {
	var revision int64
	return each((n+pageKeys-1)/pageKeys, 1, func(ctx context.Context, _, i int) error {
		now, err := f.page(ctx, s, i*pageKeys, n, pageKeys, clientv3.WithRev(revision))
		if i == 0 {
			revision = now
		}
		return err
	})
}

func (f family) stream(ctx context.Context, s *store, n int) error {
	parts, err := s.client.GetStream(ctx, string(f), clientv3.WithPrefix())
	if err != nil {
		return err
	}
	seen := 0
	for part := range parts {
		if err := part.Err(); err != nil {
			return err
		}
		if err := f.check(part.Kvs, seen, true); err != nil {
			return err
		}
		seen += len(part.Kvs)
	}
	return expect("the length of a stream", seen, n)
}

// fill writes n small values.
func (f family) fill(s *store, n int) error {
	_, err := each(n, 64, func(ctx context.Context, _, i int) error { return s.put(ctx, f.key(i), smallBytes) })
	return err
}

// measureLists reports the cost of a page, over whole lists.
func (c *contest) measureLists(row string, f family, keys func(*store) int) {
	c.measure(row, "a page", func(s *store, _ int) (pages int, err error) {
		_, err = repeat(turnLength, 1, func(context.Context, int, int) error {
			more, err := f.list(s, keys(s))
			pages += more
			return err
		})
		return pages, err
	})
}
