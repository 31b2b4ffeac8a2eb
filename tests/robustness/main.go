// Runs etcd's own robustness test against a cluster that is known only by its endpoints. The traffic, the
// model and the guarantees that are checked are etcd's (go.etcd.io/etcd/tests/v3/robustness). This program
// connects them: it makes calls and watches for a while, works out which write had which revision, and lets
// etcd's code judge what the clients saw.
//
// tests/robustness/run starts clusters of Holdfast for it.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"sort"
	"strings"
	"sync"
	"time"

	"github.com/anishathalye/porcupine"
	"go.uber.org/zap"
	"golang.org/x/sync/errgroup"
	"golang.org/x/time/rate"

	"go.etcd.io/etcd/tests/v3/robustness/client"
	"go.etcd.io/etcd/tests/v3/robustness/identity"
	"go.etcd.io/etcd/tests/v3/robustness/model"
	"go.etcd.io/etcd/tests/v3/robustness/report"
	"go.etcd.io/etcd/tests/v3/robustness/traffic"
	"go.etcd.io/etcd/tests/v3/robustness/validate"
)

const callsPerSecond = 1000

var kinds = map[string]traffic.Traffic{
	"put":        traffic.EtcdPut,
	"delete":     traffic.EtcdDelete,
	"lease":      traffic.EtcdPutDeleteLease,
	"kubernetes": traffic.Kubernetes,
}

func main() {
	endpoints := flag.String("endpoints", "127.0.0.1:2379", "HOST:PORT,… of an empty cluster")
	kind := flag.String("traffic", "lease", "put, delete, lease or kubernetes")
	duration := flag.Duration("duration", 10*time.Second, "how long clients make calls")
	fault := flag.String("fault", "", "a shell command that is run after a third of the duration")
	lie := flag.String("lie", "", "falsify one answer before they are judged: read or watch. The judgement must notice it")
	flag.Parse()
	if err := run(strings.Split(*endpoints, ","), kinds[*kind], *duration, *fault, *lie); err != nil {
		fmt.Println("FAILED:", err)
		os.Exit(1)
	}
	fmt.Println("ok")
}

func run(hosts []string, kind traffic.Traffic, duration time.Duration, fault, lie string) error {
	if kind == nil {
		return errors.New("there is no such traffic")
	}
	// Without a leader the clients would wait for ever.
	ctx, cancel := context.WithTimeout(context.Background(), duration+time.Minute)
	defer cancel()
	struck := make(chan error, 1)
	time.AfterFunc(duration/3, func() { struck <- strike(fault) })
	seen, err := collect(ctx, hosts, kind, duration)
	// Without its fault, a run shows nothing.
	if err := errors.Join(<-struck, err); err != nil {
		return err
	}
	writes, err := writesInOrder(seen)
	if err != nil {
		return err
	}
	if err := falsify(seen, lie); err != nil {
		return err
	}
	return judge(addDoubt(seen, writes), writes, kind)
}

// strike runs the command that injects a fault, and ends it.
func strike(fault string) error {
	if output, err := exec.Command("sh", "-c", fault).CombinedOutput(); err != nil {
		return fmt.Errorf("the fault: %w: %s", err, output)
	}
	return nil
}

// collect lets clients make calls and watch, and returns what each of them saw.
func collect(ctx context.Context, hosts []string, kind traffic.Traffic, duration time.Duration) ([]report.ClientReport, error) {
	log, ids, began := zap.NewNop(), identity.NewIDProvider(), time.Now()
	callers, watchers := client.NewSet(ids, began), client.NewSet(ids, began)
	if err := traffic.CheckEmptyDatabaseAtStart(ctx, log, hosts, callers); err != nil {
		return nil, err
	}
	over := make(chan struct{})
	time.AfterFunc(duration, func() { close(over) })
	lastRevision := make(chan int64, 1)

	var both errgroup.Group
	both.Go(func() error {
		defer close(lastRevision)
		var open sync.WaitGroup
		limit := rate.NewLimiter(callsPerSecond, callsPerSecond)
		keys, pods := traffic.NewKeyStore(10, "key"), traffic.NewKubernetesStorage()
		load := traffic.KeyValue{
			MinimalQPS: 1, MaximalQPS: callsPerSecond, BurstableQPS: callsPerSecond,
			MemberClientCount: 3, ClusterClientCount: 1, MaxNonUniqueRequestConcurrency: 3,
		}
		err := errors.Join(
			traffic.SimulateKeyValueTraffic(ctx, &open, &load, hosts, callers, kind, traffic.RunTrafficLoopParam{
				QPSLimiter: limit, IDs: ids, LeaseIDStorage: identity.NewLeaseIDStorage(), KeyStore: keys, Storage: pods,
				NonUniqueRequestConcurrencyLimiter: traffic.NewConcurrencyLimiter(3), Finish: over,
			}),
			traffic.SimulateWatchTraffic(ctx, &open, &traffic.WatchDefault, hosts, callers, kind, traffic.RunWatchLoopParam{
				Config: traffic.WatchDefault, QPSLimiter: limit, KeyStore: keys, Storage: pods, Finish: over, Logger: log,
			}),
			traffic.SimulateCompactionTraffic(ctx, &open, &traffic.CompactionDefault, hosts, callers, kind,
				traffic.RunCompactLoopParam{Period: traffic.CompactionDefault.Period, Finish: over}))
		open.Wait()
		lastRevision <- report.OperationsMaxRevision(callers.Reports())
		return err
	})
	both.Go(func() error {
		return client.CollectClusterWatchEvents(ctx, client.CollectClusterWatchEventsParam{
			Lg: log, Endpoints: hosts, MaxRevisionChan: lastRevision, ClientSet: watchers,
		})
	})
	err := both.Wait()
	seen := append(callers.Reports(), watchers.Reports()...)
	stats := traffic.CalculateStats(seen, 0, time.Since(began))
	fmt.Printf("%d calls succeeded, %d failed\n", stats.Successes, stats.Failures)
	return seen, err
}

// writesInOrder returns what happened at each revision, from the watches over all keys. etcd's own test reads
// that from etcd's log. A compaction that reported a failure may have happened, so it comes last.
func writesInOrder(seen []report.ClientReport) ([]model.EtcdRequest, error) {
	changes, uncertain := map[int64][]model.EtcdOperation{}, []model.EtcdRequest{}
	for _, one := range seen {
		for _, watch := range one.Watch {
			if watch.Request.Key != "" || !watch.Request.WithPrefix {
				continue
			}
			told := map[int64][]model.EtcdOperation{}
			for _, response := range watch.Responses {
				for _, event := range response.Events {
					told[event.Revision] = append(told[event.Revision], operationOf(event))
				}
			}
			for revision, operations := range told {
				if known, ok := changes[revision]; ok && fmt.Sprint(known) != fmt.Sprint(operations) {
					return nil, fmt.Errorf("two watches tell different changes of revision %d", revision)
				}
				changes[revision] = operations
			}
		}
		for _, call := range one.KeyValue {
			request, answer := call.Input.(model.EtcdRequest), call.Output.(model.MaybeEtcdResponse)
			if request.Type == model.Compact && answer.Error != "" {
				uncertain = append(uncertain, request)
			}
		}
	}
	revisions := make([]int64, 0, len(changes))
	for revision := range changes {
		revisions = append(revisions, revision)
	}
	sort.Slice(revisions, func(i, j int) bool { return revisions[i] < revisions[j] })
	writes := make([]model.EtcdRequest, 0, len(revisions)+len(uncertain))
	for i, revision := range revisions {
		if expected := int64(i + 2); revision != expected { // an empty store has revision 1
			return nil, fmt.Errorf("no watch told of revision %d", expected)
		}
		writes = append(writes, model.EtcdRequest{
			Type: model.Txn, Txn: &model.TxnRequest{OperationsOnSuccess: changes[revision]},
		})
	}
	return append(writes, uncertain...), nil
}

func operationOf(event model.WatchEvent) model.EtcdOperation {
	if event.Type == model.PutOperation {
		return model.EtcdOperation{Type: event.Type, Put: model.PutOptions{Key: event.Key, Value: event.Value}}
	}
	return model.EtcdOperation{Type: event.Type, Delete: model.DeleteOptions{Key: event.Key}}
}

func judge(seen []report.ClientReport, writes []model.EtcdRequest, kind traffic.Traffic) error {
	fmt.Printf("%d writes\n", len(writes))
	result := validate.ValidateAndReturnVisualize(zap.NewNop(),
		validate.Config{ExpectRevisionUnique: kind.ExpectUniqueRevision()}, seen, writes, 3*time.Minute)
	for _, each := range []struct {
		name    string
		verdict validate.Result
	}{
		{"assumptions", result.Assumptions}, {"linearizable", result.Linearization.Result},
		{"watches", result.Watch}, {"serializable reads", result.Serializable},
	} {
		if err := each.verdict.Error(); err != nil {
			return fmt.Errorf("%s: %w", each.name, err)
		}
	}
	return nil
}

// falsify changes one answer in the middle of the run: a read that is 20 revisions old, or an event that a watch
// was not told.
func falsify(seen []report.ClientReport, lie string) error {
	for _, one := range seen {
		for i := len(one.KeyValue) / 2; lie == "read" && i < len(one.KeyValue); i++ {
			request, answer := one.KeyValue[i].Input.(model.EtcdRequest), one.KeyValue[i].Output.(model.MaybeEtcdResponse)
			if request.Type == model.Range && request.Range.Revision == 0 && answer.Error == "" && answer.Revision > 30 {
				answer.Revision -= 20
				one.KeyValue[i].Output = answer
				return nil
			}
		}
		for _, watch := range one.Watch {
			for i := len(watch.Responses) / 2; lie == "watch" && i+1 < len(watch.Responses); i++ {
				if events := watch.Responses[i].Events; i > 0 && len(events) > 0 {
					watch.Responses[i].Events = events[1:]
					return nil
				}
			}
		}
	}
	if lie == "" {
		return nil
	}
	return fmt.Errorf("there was nothing to falsify for %q", lie)
}

// addDoubt keeps etcd's code from a false verdict. If a delete has failed, that code looks up in `writes` when the
// key was deleted, since each key is deleted by one call only. But here the end of a lease looks like a delete, too.
// So it may find an earlier one, and believe that the call had ended before it began. It does not look if there are two
// such calls. So this adds a second one, which fails after everything else, and may have had no effect.
func addDoubt(seen []report.ClientReport, writes []model.EtcdRequest) []report.ClientReport {
	deleted, last, highestID := map[string]int{}, int64(0), 0
	for _, write := range writes {
		if write.Type != model.Txn {
			continue
		}
		for _, operation := range write.Txn.OperationsOnSuccess {
			if operation.Type == model.DeleteOperation {
				deleted[operation.Delete.Key]++
			}
		}
	}
	for _, one := range seen {
		highestID = max(highestID, one.ClientID)
		for _, call := range one.KeyValue {
			last = max(last, call.Return)
		}
	}
	var doubts []report.ClientReport
	for _, one := range seen {
		for _, call := range one.KeyValue {
			request, answer := call.Input.(model.EtcdRequest), call.Output.(model.MaybeEtcdResponse)
			if request.Type != model.Txn || answer.Error == "" {
				continue
			}
			for _, operation := range request.Txn.AllOperations() {
				if operation.Type == model.DeleteOperation && deleted[operation.Delete.Key] > 1 {
					highestID++
					call.ClientId, call.Call, call.Return = highestID, last+1, last+2
					doubts = append(doubts, report.ClientReport{ClientID: highestID, KeyValue: []porcupine.Operation{call}})
					break
				}
			}
		}
	}
	return append(seen, doubts...)
}
