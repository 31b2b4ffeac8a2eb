package main

import (
	"context"
	"fmt"
	"math"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
)

// watches has a stream on each of some clients, and counts their events. It uses the streams themselves, since the
// client's Watch takes goroutines for each watch, and would hide a broken stream.
type watches struct {
	ctx      context.Context // ends with the first error
	end      context.CancelCauseFunc
	streams  []pb.Watch_WatchClient
	created  []chan struct{}
	got, due atomic.Int64
}

func openWatches(clients ...*clientv3.Client) *watches {
	w := &watches{}
	w.ctx, w.end = context.WithCancelCause(context.Background())
	for _, client := range clients {
		stream, err := pb.NewWatchClient(client.ActiveConnection()).Watch(w.ctx, grpc.MaxCallRecvMsgSize(math.MaxInt32))
		check("open a stream of watches", err)
		created := make(chan struct{}, 1)
		w.streams, w.created = append(w.streams, stream), append(w.created, created)
		go func() { w.end(w.receive(stream, created)) }()
	}
	return w
}

func (w *watches) receive(stream pb.Watch_WatchClient, created chan<- struct{}) error {
	newest := map[int64]int64{} // the revision, by watch
	for {
		got, err := stream.Recv()
		if err != nil {
			return err
		}
		if got.Canceled {
			return fmt.Errorf("the store has ended a watch: %q", got.CancelReason)
		}
		if got.Created {
			created <- struct{}{}
		}
		for _, event := range got.Events {
			if event.Kv.ModRevision <= newest[got.WatchId] {
				return fmt.Errorf("%w: revision %d came after %d", errWrong, event.Kv.ModRevision, newest[got.WatchId])
			}
			newest[got.WatchId] = event.Kv.ModRevision
		}
		w.got.Add(int64(len(got.Events)))
	}
}

// add returns when the watch has begun. Only one caller at a time may use a stream.
func (w *watches) add(ctx context.Context, stream int, watch *pb.WatchCreateRequest) error {
	// If this fails, Recv says why.
	w.streams[stream].Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: watch}})
	select {
	case <-w.created[stream]:
		return nil
	case <-w.ctx.Done():
		return context.Cause(w.ctx)
	case <-ctx.Done():
		return ctx.Err()
	}
}

// expect passes on the outcome of a write. If it has succeeded, so many more events are due.
func (w *watches) expect(events int, err error) error {
	if err == nil {
		w.due.Add(int64(events))
	}
	return err
}

// await passes on the outcome of some writes, once exactly the events that are due have come.
func (w *watches) await(done int, err error) (int, error) {
	if err != nil {
		return done, err
	}
	for end := time.Now().Add(patience); w.got.Load() < w.due.Load() && w.ctx.Err() == nil && time.Now().Before(end); {
		time.Sleep(time.Millisecond)
	}
	if w.ctx.Err() == nil {
		if err := expect("the number of events", w.got.Load(), w.due.Load()); err != nil {
			w.end(err)
		}
	}
	return done, context.Cause(w.ctx)
}

func prefixWatch(prefix string) *pb.WatchCreateRequest {
	return &pb.WatchCreateRequest{Key: []byte(prefix), RangeEnd: []byte(clientv3.GetPrefixRangeEnd(prefix))}
}
