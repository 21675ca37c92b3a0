package main

// Tests of the checks that no known fault of an engine triggers, and of the generator.

import (
	"context"
	"errors"
	"fmt"
	"math/rand"
	"net"
	"strconv"
	"testing"
	"time"

	"go.etcd.io/etcd/clientv3"
	pb "go.etcd.io/etcd/etcdserver/etcdserverpb"
	"go.etcd.io/etcd/mvcc/mvccpb"
	"google.golang.org/grpc"
)

func TestWatchMustHaveEachAcknowledgedWriteOnceAndInOrder(t *testing.T) {
	// Write 2 failed, so it may have taken effect or not.
	writes := map[int]write{0: {revision: 10}, 1: {revision: 12}, 2: {}, 3: {revision: 15}}
	type event struct{ write, revision int }
	for _, test := range []struct {
		name      string
		compacted int64
		events    []event
		isCorrect bool
	}{
		{"complete", 0, []event{{0, 10}, {1, 12}, {3, 15}}, true},
		{"with the failed write", 0, []event{{0, 10}, {1, 12}, {2, 13}, {3, 15}}, true},
		{"compacted", 13, []event{{3, 15}}, true},
		{"missing at the compacted revision", 12, []event{{3, 15}}, false},
		{"missing in the middle", 0, []event{{0, 10}, {3, 15}}, false},
		{"missing at the end", 0, []event{{0, 10}, {1, 12}}, false},
		{"out of order", 0, []event{{1, 12}, {0, 10}, {3, 15}}, false},
		{"delivered twice", 0, []event{{0, 10}, {1, 12}, {1, 12}, {3, 15}}, false},
		{"applied twice", 0, []event{{0, 10}, {1, 12}, {2, 13}, {2, 14}, {3, 15}}, false},
		{"at another revision", 0, []event{{0, 10}, {1, 11}, {3, 15}}, false},
	} {
		var history watchHistory
		history.skipTo(test.compacted)
		isCorrect := true
		for _, e := range test.events {
			kv := &mvccpb.KeyValue{Key: []byte(writerKey), Value: []byte(strconv.Itoa(e.write))}
			kv.ModRevision = int64(e.revision)
			isCorrect = isCorrect && history.add(&clientv3.Event{Kv: kv}) == nil
		}
		if isCorrect = isCorrect && history.compare(writes) == nil; isCorrect != test.isCorrect {
			t.Errorf("%s: accepted is %t", test.name, isCorrect)
		}
	}
}

type fixedHash struct {
	pb.MaintenanceServer
	hash uint32
}

func (f fixedHash) HashKV(context.Context, *pb.HashKVRequest) (*pb.HashKVResponse, error) {
	return &pb.HashKVResponse{Hash: f.hash}, nil
}

func TestHashesMustBeEqual(t *testing.T) {
	for hashes, areEqual := range map[[memberCount]uint32]bool{{7, 7, 7}: true, {8, 7, 7}: false, {7, 7, 8}: false} {
		c := &cluster{}
		for _, hash := range hashes {
			listener, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			server := grpc.NewServer()
			pb.RegisterMaintenanceServer(server, fixedHash{hash: hash})
			go server.Serve(listener)
			control := dialGRPC(listener.Addr().String())
			t.Cleanup(func() { control.Close(); server.Stop() })
			c.members = append(c.members, &member{control: control})
		}
		if err := checkHashes(context.Background(), c, 1); (err == nil) != areEqual {
			t.Errorf("%v: %v", hashes, err)
		}
	}
}

func TestCallsThatStartLateKeepTheirDueTime(t *testing.T) {
	ctx, cancel := context.WithCancel(context.Background())
	var dues []time.Time
	pace(ctx, 1000, 1, func(n int, due time.Time) {
		if dues = append(dues, due); n == 0 {
			// The first call hangs while 50 more become due, and the run ends.
			pause(ctx, 50*time.Millisecond)
			cancel()
		}
	})
	if len(dues) <= 50 || dues[50].Sub(dues[0]) != 50*time.Millisecond {
		t.Errorf("%d calls were made", len(dues))
	}
}

func TestSeedsRepeatAndCoverEveryKind(t *testing.T) {
	text := func(p plan) string {
		text := fmt.Sprint(p.store, p.small, p.duration)
		for _, n := range p.neighbours {
			text += n.kind + n.details
		}
		return text
	}
	played := map[string]bool{}
	for seed := 1; seed <= 200; seed++ {
		p := seedPlan(seed)
		if text(p) != text(seedPlan(seed)) {
			t.Errorf("seed %d gives different plans", seed)
		}
		for _, n := range p.neighbours {
			played[n.kind] = true
		}
	}
	if len(played) != len(kinds)+1 {
		t.Errorf("%d of %d kinds are played", len(played), len(kinds)+1)
	}
}

func TestEveryFieldOfEveryRequestIsDrawn(t *testing.T) {
	g := generator{random: rand.New(rand.NewSource(1)), store: storeOf(1000, 100)}
	drawn := map[string]bool{}
	draws := map[string]int{}
	for n := 0; n < 60*len(etcdProtocol.methods); n++ {
		m := etcdProtocol.methods[n%len(etcdProtocol.methods)]
		if draws[m.name]++; draws[m.name] > 80 {
			continue
		}
		call := g.drawCall(m, 7)
		for _, field := range call.fields {
			drawn[field] = true
		}
		if call.name == "KV/Txn" && new(pb.TxnRequest).Unmarshal(call.body[5:]) != nil {
			t.Fatalf("request %d is not a transaction", n)
		}
	}
	visited := map[string]bool{}
	var visit func(name string)
	visit = func(name string) {
		if m := etcdProtocol.messages[name]; m != nil && !visited[name] {
			visited[name] = true
			for _, f := range m.Field {
				if !drawn[m.GetName()+"."+f.GetName()] {
					t.Errorf("%s.%s is never drawn", name, f.GetName())
				}
				visit(f.GetTypeName())
			}
		}
	}
	for _, m := range etcdProtocol.methods {
		visit(m.input)
	}
}

func TestAFailedCallIsAFaultOnlyIfEtcdAnswersIt(t *testing.T) {
	failed, often := tally{errors.New("failed"), 1}, tally{errors.New("failed"), 100}
	for _, test := range []struct {
		name     string
		etcd     result
		expected fault
	}{
		{"etcd answers all", result{}, failedCall},
		{"etcd fails another call", result{failedCalls: failedCalls{"a": failed, "c": failed}}, failedCall},
		{"etcd fails far fewer", result{failedCalls: failedCalls{"a": failed, "b": failed}}, failedCall},
		{"etcd fails both", result{failedCalls: failedCalls{"a": failed, "b": often}}, ""},
		{"etcd dies", result{failures: []failure{{death, ""}}}, ""},
		{"etcd does not start", result{failures: []failure{{failedSetup, ""}}}, notJudged},
	} {
		ours := result{failedCalls: failedCalls{"a": failed, "b": often}}
		ruling(&ours, test.etcd)
		if found := append(ours.failures, failure{})[0].fault; found != test.expected {
			t.Errorf("%s: the fault is %q", test.name, found)
		}
	}
}

func TestOnlyTheClientsMemoryMustReturnToItsIdleValue(t *testing.T) {
	memory := func(log, answers int) clientMemory {
		const line = "quarterdeck_memory_part_used_bytes{use=%q} %d\n"
		return parseClientMemory(fmt.Sprintf(line+line, "log", log, "answers", answers))
	}
	if err := memory(900, 10).check(memory(0, 10)); err != nil {
		t.Error(err)
	}
	if memory(0, 11).check(memory(0, 10)) == nil {
		t.Error("a leaked byte passed")
	}
}

func TestEachLaggingWatcherMustGetTheLastWrite(t *testing.T) {
	stream := laggingStream{member: &member{}}
	for n := range stream.positions {
		if stream.check(7) == nil {
			t.Errorf("passed with only %d watchers up to date", n)
		}
		stream.positions[n].Store(7)
	}
	if err := stream.check(7); err != nil {
		t.Error(err)
	}
}

func TestOnlyALateRefusalOfAnUnfinishedRequestIsExcused(t *testing.T) {
	refused := errors.New("stream error: stream ID 3; REFUSED_STREAM; received from peer")
	if !isResetForStall(refused, 6*time.Second) {
		t.Error("a refusal after the limit is not excused")
	}
	if isResetForStall(refused, time.Second) {
		t.Error("a refusal before the limit is excused")
	}
	if isResetForStall(errors.New("connection reset by peer"), 6*time.Second) {
		t.Error("another error is excused")
	}
}
