package main

import (
	"errors"
	"testing"

	"github.com/anishathalye/porcupine"
	"go.uber.org/zap"

	"go.etcd.io/etcd/tests/v3/robustness/model"
	"go.etcd.io/etcd/tests/v3/robustness/report"
	"go.etcd.io/etcd/tests/v3/robustness/validate"
)

// A lease ends and deletes a key. The key is put again, and a client deletes it but gets no answer. That is legal.
func TestADeleteThatFailedAfterALeaseHadDeletedItsKey(t *testing.T) {
	put := func(value string, lease int64) model.EtcdRequest {
		return txn(model.EtcdOperation{Type: model.PutOperation,
			Put: model.PutOptions{Key: "k", Value: model.ToValueOrHash(value), LeaseID: lease}})
	}
	remove := txn(model.EtcdOperation{Type: model.DeleteOperation, Delete: model.DeleteOptions{Key: "k"}})
	other := txn(model.EtcdOperation{Type: model.PutOperation,
		Put: model.PutOptions{Key: "other", Value: model.ToValueOrHash("1")}})
	done := func(revision int64) model.MaybeEtcdResponse {
		return model.MaybeEtcdResponse{EtcdResponse: model.EtcdResponse{Revision: revision,
			Txn: &model.TxnResponse{Results: []model.EtcdOperationResult{{}}}}}
	}
	grant := model.EtcdRequest{Type: model.LeaseGrant, LeaseGrant: &model.LeaseGrantRequest{LeaseID: 7}}
	revoke := model.EtcdRequest{Type: model.LeaseRevoke, LeaseRevoke: &model.LeaseRevokeRequest{LeaseID: 7}}
	granted := model.MaybeEtcdResponse{EtcdResponse: model.EtcdResponse{Revision: 1, LeaseGrant: &model.LeaseGrantResponse{}}}
	revoked := model.MaybeEtcdResponse{EtcdResponse: model.EtcdResponse{Revision: 3, LeaseRevoke: &model.LeaseRevokeResponse{}}}
	lost := model.MaybeEtcdResponse{Error: "no answer came"}
	read := model.EtcdRequest{Type: model.Range, Range: &model.RangeRequest{RangeOptions: model.RangeOptions{Start: "k"}}}
	empty := model.MaybeEtcdResponse{EtcdResponse: model.EtcdResponse{Revision: 1, Range: &model.RangeResponse{KVs: []model.KeyValue{}}}}
	seen := []report.ClientReport{{ClientID: 1, KeyValue: []porcupine.Operation{
		{ClientId: 1, Input: read, Call: 1, Output: empty, Return: 2},
		{ClientId: 1, Input: grant, Call: 10, Output: granted, Return: 20},
		{ClientId: 1, Input: put("1", 7), Call: 30, Output: done(2), Return: 40},
		{ClientId: 1, Input: revoke, Call: 50, Output: revoked, Return: 60},
		{ClientId: 1, Input: put("2", 0), Call: 70, Output: done(4), Return: 80},
	}}, {ClientID: 2, KeyValue: []porcupine.Operation{
		{ClientId: 2, Input: remove, Call: 90, Output: lost, Return: 100},
	}}, {ClientID: 3, KeyValue: []porcupine.Operation{
		{ClientId: 3, Input: other, Call: 110, Output: done(6), Return: 120},
	}}}
	writes := []model.EtcdRequest{put("1", 0), remove, put("2", 0), remove, other}
	verdict := func(seen []report.ClientReport) error {
		result := validate.ValidateAndReturnVisualize(zap.NewNop(), validate.Config{}, seen, writes, 0)
		return errors.Join(result.Assumptions.Error(), result.Linearization.Result.Error())
	}
	if verdict(seen) == nil {
		t.Error("etcd's code judges rightly by now, so addDoubt() is not needed any more")
	}
	if err := verdict(addDoubt(seen, writes)); err != nil {
		t.Error(err)
	}
}

func txn(operation model.EtcdOperation) model.EtcdRequest {
	return model.EtcdRequest{Type: model.Txn, Txn: &model.TxnRequest{OperationsOnSuccess: []model.EtcdOperation{operation}}}
}
