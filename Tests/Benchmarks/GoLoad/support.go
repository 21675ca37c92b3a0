package main

import (
	"log"
	"sort"
	"sync"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.uber.org/zap"
)

func require(condition bool, format string, arguments ...any) {
	if !condition {
		log.Fatalf(format, arguments...)
	}
}

// connect returns a client whose connection is open.
func connect() *clientv3.Client {
	silent := zap.NewProductionConfig()
	silent.Level.SetLevel(zap.FatalLevel)
	client := must(clientv3.New(clientv3.Config{Endpoints: []string{*endpoint}, LogConfig: &silent}))
	must(client.Get(background, "warm", clientv3.WithSerializable()))
	return client
}

func connectMany(count int) []*clientv3.Client {
	clients := make([]*clientv3.Client, count)
	for index := range clients {
		clients[index] = connect()
	}
	return clients
}

// together runs count copies of work at once and waits for them.
func together(count int, work func(n int)) {
	var done sync.WaitGroup
	done.Add(count)
	for n := 0; n < count; n++ {
		go func(n int) {
			defer done.Done()
			work(n)
		}(n)
	}
	done.Wait()
}

func timed(work func()) time.Duration {
	start := time.Now()
	work()
	return time.Since(start)
}

// percentile sorts the samples.
func percentile(samples []time.Duration, percent int) time.Duration {
	sort.Slice(samples, func(a, b int) bool { return samples[a] < samples[b] })
	return samples[len(samples)*percent/100]
}

func milliseconds(span time.Duration) float64 { return span.Seconds() * 1000 }

// watch returns when the member has created the watcher.
func watch(client *clientv3.Client, prefix string) clientv3.WatchChan {
	responses := client.Watch(background, prefix, clientv3.WithPrefix(), clientv3.WithCreatedNotify())
	require((<-responses).Created, "the watcher of %s was not created", prefix)
	return responses
}
