package main

// The quiet phase: once all writers have stopped, everything that is owed arrives, and the clients' memory is freed.
// No check here writes, or sends anything on a watcher's connection, because that would wake a stalled stream.

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/etcdserver/etcdserverpb"
	"google.golang.org/grpc"
)

const (
	// The lagging streams have HTTP/2's default window. The small writer's events fill it in under a second.
	laggingWindowBytes = 65535
	laggingWatchers    = 8
	laggingPause       = time.Second
)

// laggingStream watches the small writer's key, and reads in bursts. So the member often waits for its window, and
// usually owes it events when the writer stops.
type laggingStream struct {
	member *member
	// positions has the revision of each watcher's last event.
	positions [laggingWatchers]atomic.Int64
	// hasEnded is set if the member has cancelled a watcher or the stream. It may do that to a client that lags.
	hasEnded atomic.Bool
}

// read stops pausing when writing ends.
func (l *laggingStream) read(ctx, writing context.Context, from int64) {
	defer l.hasEnded.Store(true)
	connection := dialGRPC(l.member.address, grpc.WithInitialWindowSize(laggingWindowBytes))
	defer connection.Close()
	stream, err := pb.NewWatchClient(connection).Watch(ctx)
	for n := 0; n < laggingWatchers && err == nil; n++ {
		err = stream.Send(createWatch(&pb.WatchCreateRequest{Key: []byte(writerKey), StartRevision: from}))
	}
	for resumed := time.Now(); err == nil; {
		if time.Since(resumed) > laggingPause/4 {
			pause(writing, laggingPause)
			resumed = time.Now()
		}
		var response *pb.WatchResponse
		if response, err = stream.Recv(); err != nil || response.Canceled {
			return
		}
		for _, event := range response.Events {
			l.positions[response.WatchId].Store(event.Kv.ModRevision)
		}
	}
}

func (l *laggingStream) check(owed int64) error {
	for n := range l.positions {
		if position := l.positions[n].Load(); position < owed && !l.hasEnded.Load() {
			return fmt.Errorf("a lagging watcher at %s stays at revision %d of %d", l.member.name, position, owed)
		}
	}
	return nil
}

// checkLagging must follow finishCalls.
func (s *smallClients) checkLagging(ctx context.Context) error {
	for _, stream := range s.lagging {
		if err := await(ctx, func() error { return stream.check(s.acknowledged) }); err != nil {
			return err
		}
	}
	return nil
}

// clientMemory has the bytes that a member holds for clients, by use. It is empty for etcd.
type clientMemory map[string]int

func parseClientMemory(metrics string) clientMemory {
	memory := clientMemory{}
	for _, line := range strings.Split(metrics, "\n") {
		var use string
		var bytes int
		_, err := fmt.Sscanf(line, "quarterdeck_memory_part_used_bytes{use=%q} %d", &use, &bytes)
		if err == nil && use != "log" && use != "unwritten" {
			memory[use] = bytes
		}
	}
	return memory
}

func (memory clientMemory) check(idle clientMemory) error {
	for use, bytes := range memory {
		if bytes > idle[use] {
			return fmt.Errorf("%d bytes for %s, and %d when it was idle", bytes, use, idle[use])
		}
	}
	return nil
}

// idleMemory reads each member's memory before any client of the play connects.
func idleMemory(c *cluster, v *verdict) []clientMemory {
	var idle []clientMemory
	for _, m := range c.members {
		metrics, err := m.metrics()
		v.check(failedSetup, err)
		idle = append(idle, parseClientMemory(metrics))
	}
	return idle
}

func checkMemory(ctx context.Context, c *cluster, idle []clientMemory) error {
	return await(ctx, func() error {
		for n, m := range c.members {
			metrics, err := m.metrics()
			if err == nil {
				err = parseClientMemory(metrics).check(idle[n])
			}
			if err != nil {
				return fmt.Errorf("%s: %w", m.name, err)
			}
		}
		return nil
	})
}

// checkQuiet is the quiet phase. It ends the small clients' streams, but leaves their connections open.
func checkQuiet(run context.Context, c *cluster, small *smallClients, idle []clientMemory, v *verdict) bool {
	small.finishCalls()
	ctx, cancel := context.WithTimeout(run, settleTimeout)
	defer cancel()
	if !v.check(wrongWatch, small.checkWatch(ctx)) || !v.check(stalledWatch, small.checkLagging(ctx)) ||
		!v.check(lostLease, small.checkLease(ctx)) {
		return false
	}
	small.stopStreams()
	return v.check(heldMemory, checkMemory(ctx, c, idle))
}
