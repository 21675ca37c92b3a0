// The Go side of Tests/Campaigns/latency: a client with its own stopwatch, and the tools for its faults.
//
//	stopwatch calls ENDPOINT      prints a line for each call. A line on its input chooses the gets: one, sorted, whole.
//	stopwatch fill ENDPOINT       writes the keys of the large ranges, and revisions for a compaction.
//	stopwatch compact ENDPOINT
//	stopwatch relay FILE FROM TO  forwards a port, and delays each direction by the milliseconds in FILE.
//	stopwatch disk FILE PROGRAM…  runs a program, and delays each of its syncs by the milliseconds in FILE.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"math/rand"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func connect(endpoint string) *clientv3.Client {
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{endpoint}})
	check(err)
	return client
}

func calls(client *clientv3.Client) {
	var mode atomic.Value
	mode.Store("one")
	go func() {
		for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
			mode.Store(lines.Text())
		}
		os.Exit(0)
	}()
	for step := 0; ; step++ {
		time.Sleep(time.Duration(10+rand.Intn(30)) * time.Millisecond)
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		key, kind, start := fmt.Sprintf("/orders/%d", rand.Intn(50)), "get", time.Now()
		var err error
		switch {
		case step%2 == 0:
			kind = "put"
			_, err = client.Put(ctx, key, "paid")
		case mode.Load() == "sorted":
			order := clientv3.WithSort(clientv3.SortByModRevision, clientv3.SortDescend)
			_, err = client.Get(ctx, "/large/", clientv3.WithPrefix(), order, clientv3.WithLimit(10))
		case mode.Load() == "whole":
			_, err = client.Get(ctx, "/large/", clientv3.WithPrefix())
		default:
			_, err = client.Get(ctx, key)
		}
		took := time.Since(start)
		cancel()
		fmt.Println(kind, float64(time.Now().UnixMicro())/1e6, took.Seconds()*1000, err == nil)
	}
}

// fill writes each of 20,000 keys five times.
func fill(client *clientv3.Client) {
	for batch := 0; batch < 1000; batch++ {
		var puts []clientv3.Op
		for index := 0; index < 100; index++ {
			puts = append(puts, clientv3.OpPut(fmt.Sprintf("/large/%d/%d", batch%200, index), strings.Repeat("v", 30)))
		}
		_, err := client.Txn(context.Background()).Then(puts...).Commit()
		check(err)
	}
}

func compact(client *clientv3.Client) {
	answer, err := client.Get(context.Background(), "/orders/0")
	check(err)
	_, err = client.Compact(context.Background(), answer.Header.Revision)
	check(err)
}

func main() {
	switch arguments := os.Args[2:]; os.Args[1] {
	case "calls":
		calls(connect(arguments[0]))
	case "fill":
		fill(connect(arguments[0]))
	case "compact":
		compact(connect(arguments[0]))
	case "relay":
		relay(delayIn(arguments[0]), arguments[1], arguments[2])
	case "disk":
		slowDisk(delayIn(arguments[0]), arguments[1:])
	}
}
