package main

// The loads of `go-client --stalls`, `--event-latency` and `--pause`.

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"go.etcd.io/etcd/clientv3"
	pb "go.etcd.io/etcd/etcdserver/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

const (
	watchConnections  = 20
	watchersPerStream = 5
	eventBytes        = 280
	burstTime         = 3 * time.Second
	// stallTimeout is the time without any event after which the missing ones count as stalled.
	stallTimeout = 8 * time.Second
	pauseTime    = 3 * time.Second
)

// watchBurst lets each connection write to a prefix that all watch, and then stops all writes. It prints the watchers
// that lack events, the puts, and the median and p99 from a put to its event in milliseconds.
//
// Each put starts when it is due, so every server gets the same writes.
func watchBurst() {
	const prefix = "/watched/"
	clients := connectMany(watchConnections)
	origin := time.Now()
	watchers := make([]watcher, watchConnections*watchersPerStream)
	for n := range watchers {
		go watchers[n].read(watch(clients[n%watchConnections], prefix), origin)
	}
	interval := time.Second / time.Duration(*rate)
	puts := int64(burstTime / interval)
	start := time.Now()
	together(int(puts), func(n int) {
		time.Sleep(time.Until(start.Add(time.Duration(n) * interval)))
		// With events of one size, a response often ends exactly at the end of the window.
		key, value := fmt.Sprintf("%s%06d", prefix, n), fmt.Sprintf("%0*d", eventBytes, time.Since(origin))
		must(clients[n%watchConnections].Put(background, key, value))
	})
	if stalled := awaitEvents(watchers, puts); stalled > 0 {
		fmt.Println(stalled, puts, "inf inf")
		return
	}
	var latencies []time.Duration
	for n := range watchers {
		latencies = append(latencies, watchers[n].latencies...)
	}
	fmt.Println(0, puts, milliseconds(percentile(latencies, 50)), milliseconds(percentile(latencies, 99)))
}

type watcher struct {
	received atomic.Int64
	// latencies belongs to read until all events have arrived.
	latencies []time.Duration
}

func (w *watcher) read(responses clientv3.WatchChan, origin time.Time) {
	const timeDigits = 18
	last := int64(0)
	for response := range responses {
		must(0, response.Err())
		now := time.Since(origin)
		for _, event := range response.Events {
			require(last == 0 || event.Kv.ModRevision == last+1, "revision %d follows %d", event.Kv.ModRevision, last)
			last = event.Kv.ModRevision
			sent := must(strconv.Atoi(string(event.Kv.Value[eventBytes-timeDigits:])))
			w.latencies = append(w.latencies, now-time.Duration(sent))
		}
		w.received.Add(int64(len(response.Events)))
	}
}

// awaitEvents returns the number of watchers that do not get all events. It sends nothing to the server.
func awaitEvents(watchers []watcher, owed int64) int {
	before := int64(0)
	for progress := time.Now(); ; time.Sleep(10 * time.Millisecond) {
		behind := 0
		total := int64(0)
		for n := range watchers {
			received := watchers[n].received.Load()
			total += received
			if received < owed {
				behind++
			}
		}
		if total > before {
			before, progress = total, time.Now()
		}
		if behind == 0 || time.Since(progress) > stallTimeout {
			return behind
		}
	}
}

// pausedBurst stops the processes, starts 100 calls on each connection, and continues the processes. It prints the
// calls that were refused, those that failed otherwise, and one of the latter's errors. No call is retried.
func pausedBurst(processes []string, call func(context.Context, pb.KVClient, int) error) {
	signal := func(signal syscall.Signal) {
		for _, process := range processes {
			must(0, syscall.Kill(must(strconv.Atoi(process)), signal))
		}
	}
	services := make([]pb.KVClient, *calls/100)
	for n := range services {
		services[n] = pb.NewKVClient(must(grpc.Dial(*endpoint, grpc.WithInsecure(), grpc.WithBlock())))
	}
	ctx, cancel := context.WithTimeout(background, time.Minute)
	defer cancel()
	signal(syscall.SIGSTOP)
	time.AfterFunc(pauseTime, func() { signal(syscall.SIGCONT) })
	results := make([]error, *calls)
	together(*calls, func(n int) { results[n] = call(ctx, services[n%len(services)], n) })
	signal(syscall.SIGCONT)
	refused, failed, example := 0, 0, ""
	for _, err := range results {
		if status.Code(err) == codes.ResourceExhausted {
			refused++
		} else if err != nil {
			failed++
			example = status.Convert(err).Message()
		}
	}
	fmt.Printf("%d\t%d\t%s\n", refused, failed, example)
}

// readTransaction has 6 KB: 100 gets of keys of 54 bytes.
func readTransaction(ctx context.Context, service pb.KVClient, _ int) error {
	request := &pb.TxnRequest{}
	for n := 0; n < 100; n++ {
		get := &pb.RequestOp_RequestRange{RequestRange: &pb.RangeRequest{Key: []byte(fmt.Sprintf("%054d", n))}}
		request.Success = append(request.Success, &pb.RequestOp{Request: get})
	}
	_, err := service.Txn(ctx, request)
	return err
}

var mediumValue = []byte(strings.Repeat("v", 15_000))

func mediumPut(ctx context.Context, service pb.KVClient, n int) error {
	_, err := service.Put(ctx, &pb.PutRequest{Key: []byte(fmt.Sprint("/paused/", n)), Value: mediumValue})
	return err
}
