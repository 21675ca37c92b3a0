package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.uber.org/zap"
)

const (
	writesPerSecond = 200
	writesInFlight  = 32
	readsPerSecond  = 20
	listsPerSecond  = 5
	callTimeout     = 5 * time.Second
	leaseTTLSeconds = 5
	writerKey       = "small/written"
	leasedKey       = "small/leased"
	listedPrefix    = "small/listed/"
	mediumKey       = "small/medium"
)

// placement says which member each small client uses.
type placement struct{ writer, reader, watcher, holder role }

// write is one put of the small writer. Its value is its sequence number.
type write struct {
	due      time.Time
	latency  time.Duration
	revision int64 // 0 if the put failed
}

// smallClients are the four clients that the neighbours must not harm. Each is etcd's Go client on its own connection.
type smallClients struct {
	verdict                         *verdict
	term                            uint64
	writer, reader, watcher, holder *clientv3.Client
	lease                           clientv3.LeaseID
	stopCalls                       func()
	stopStreams                     func()
	lagging                         []*laggingStream
	calls                           sync.WaitGroup

	mutex        sync.Mutex
	writes       map[int]write
	acknowledged int64 // the highest revision of a write
	watch        watchHistory
	errors       int
	firstError   string
}

// startSmallClients returns once the lease and the watch exist. The caller closes the clients, also after an error.
func startSmallClients(ctx context.Context, c *cluster, at placement, v *verdict) (*smallClients, error) {
	s := &smallClients{verdict: v, term: c.term, writes: map[int]write{}, stopCalls: func() {}}
	s.writer, s.reader = newClient(c.roles[at.writer]), newClient(c.roles[at.reader])
	s.watcher, s.holder = newClient(c.roles[at.watcher]), newClient(c.roles[at.holder])
	setup, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	lease, err := s.holder.Grant(setup, leaseTTLSeconds)
	if err != nil {
		return s, err
	}
	s.lease = lease.ID
	put, err := s.holder.Put(setup, leasedKey, "held", clientv3.WithLease(s.lease))
	if err != nil {
		return s, err
	}
	streaming, stopStreaming := context.WithCancel(ctx)
	s.stopStreams = func() {
		stopStreaming()
		// The client keeps its stream of renewals open without a lease.
		s.holder.Lease.Close()
	}
	renewals, err := s.holder.KeepAlive(streaming, s.lease)
	if err != nil {
		return s, err
	}
	go s.holdLease(streaming, renewals)
	go s.follow(streaming, put.Header.Revision+1)

	var calling context.Context
	calling, s.stopCalls = context.WithCancel(ctx)
	for _, m := range c.roles[:spare] {
		stream := &laggingStream{member: m}
		s.lagging = append(s.lagging, stream)
		go stream.read(streaming, calling, put.Header.Revision+1)
	}
	s.calls.Add(1)
	go func() {
		defer s.calls.Done()
		concurrently(
			func() {
				pace(calling, writesPerSecond, writesInFlight, func(n int, due time.Time) { s.put(ctx, n, due) })
			},
			func() { s.read(ctx, calling) },
			func() { s.list(ctx, calling, c) })
	}()
	return s, nil
}

// list makes calls of modest size at each member, on a connection of its own.
func (s *smallClients) list(run, calling context.Context, c *cluster) {
	members := c.roles
	if c.hasDisturbedSpare() {
		members = members[:spare]
	}
	list, medium := clientv3.OpGet(listedPrefix, clientv3.WithPrefix()), string(value(0, 20*kB))
	fill := []clientv3.Op{clientv3.OpPut(mediumKey, medium)}
	for n := 0; n < 20; n++ {
		fill = append(fill, clientv3.OpPut(fmt.Sprint(listedPrefix, n), "0123456789"))
	}
	calls := []struct {
		name string
		op   clientv3.Op
	}{
		{"21 puts", clientv3.OpTxn(nil, fill, nil)},
		{"list of 20 keys", list},
		{"get of 20 kB", clientv3.OpGet(mediumKey)},
		{"put with a list", clientv3.OpTxn(nil, []clientv3.Op{fill[1], list}, nil)},
	}
	together(len(members), func(m int) {
		client := newClient(members[m])
		defer client.Close()
		for n := 0; pause(calling, time.Second/listsPerSecond); n++ {
			call := calls[n%len(calls)]
			ctx, cancel := context.WithTimeout(run, callTimeout)
			if _, err := client.Do(ctx, call.op); err != nil && run.Err() == nil {
				s.countError(call.name, err)
			}
			cancel()
		}
	})
}

func newClient(m *member) *clientv3.Client {
	silent := zap.NewProductionConfig()
	silent.Level.SetLevel(zap.FatalLevel)
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{"http://" + m.address}, LogConfig: &silent})
	if err != nil {
		// Without credentials New does not connect, so it fails only for a wrong configuration.
		panic(err)
	}
	return client
}

func (s *smallClients) put(run context.Context, n int, due time.Time) {
	ctx, cancel := context.WithDeadline(run, due.Add(callTimeout))
	defer cancel()
	response, err := s.writer.Put(ctx, writerKey, strconv.Itoa(n))
	result := write{due: due, latency: time.Since(due)}
	if err == nil {
		result.revision = response.Header.Revision
		checkTerm(s.verdict, s.term, response.Header.RaftTerm)
	} else if run.Err() == nil {
		// A quick refusal must not improve the percentiles.
		result.latency = callTimeout
		s.countError("writer", err)
	}
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.writes[n] = result
	if result.revision > s.acknowledged {
		s.acknowledged = result.revision
	}
}

// read checks that linearizable reads see every write that was acknowledged before they began.
func (s *smallClients) read(run, calling context.Context) {
	for pause(calling, time.Second/readsPerSecond) {
		s.mutex.Lock()
		expected := s.acknowledged
		s.mutex.Unlock()
		ctx, cancel := context.WithTimeout(run, callTimeout)
		response, err := s.reader.Get(ctx, writerKey)
		cancel()
		if err == nil && expected > 0 && (len(response.Kvs) == 0 || response.Kvs[0].ModRevision < expected) {
			s.verdict.fail(staleRead, "a read after revision %d returned %v", expected, response.Kvs)
		} else if err != nil && run.Err() == nil {
			s.countError("reader", err)
		}
	}
}

// follow watches the writer's key. After a compaction has overtaken it, which is legal, it continues from there.
// etcd judges whether it was necessary.
func (s *smallClients) follow(ctx context.Context, from int64) {
	for {
		var last clientv3.WatchResponse
		for last = range s.watcher.Watch(ctx, writerKey, clientv3.WithRev(from)) {
			s.mutex.Lock()
			for _, event := range last.Events {
				if err := s.watch.add(event); err != nil {
					s.verdict.fail(wrongWatch, "%v", err)
				}
			}
			s.mutex.Unlock()
		}
		if ctx.Err() != nil {
			return
		}
		if last.CompactRevision <= from {
			s.verdict.fail(wrongWatch, "the watch ended: %v", last.Err())
			return
		}
		s.countError("watcher", last.Err())
		from = last.CompactRevision
		s.mutex.Lock()
		s.watch.skipTo(from)
		s.mutex.Unlock()
	}
}

// holdLease fails when etcd's client gives the lease up: it has expired, or no renewal was answered within the TTL.
func (s *smallClients) holdLease(ctx context.Context, renewals <-chan *clientv3.LeaseKeepAliveResponse) {
	for range renewals {
	}
	if ctx.Err() == nil {
		s.verdict.fail(lostLease, "it expired, or no renewal was answered for %d s", leaseTTLSeconds)
	}
}

func (s *smallClients) countError(client string, err error) {
	s.verdict.failCall("small client, "+client, err)
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.errors++; s.errors == 1 {
		s.firstError = fmt.Sprintf("%s: %v", client, err)
	}
}

// finishCalls stops the writer and the reader and waits for their last answers.
func (s *smallClients) finishCalls() {
	s.stopCalls()
	s.calls.Wait()
}

// checkWatch waits until the watcher has seen every acknowledged write.
func (s *smallClients) checkWatch(ctx context.Context) error {
	// The comparison below names the write that is missing if this wait times out.
	await(ctx, func() error {
		s.mutex.Lock()
		defer s.mutex.Unlock()
		if s.watch.position < s.acknowledged {
			return errors.New("the watcher is behind")
		}
		return nil
	})
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return s.watch.compare(s.writes)
}

func (s *smallClients) checkLease(ctx context.Context) error {
	response, err := s.holder.Get(ctx, leasedKey)
	if err == nil && len(response.Kvs) == 0 {
		return errors.New("its key is gone")
	}
	return err
}

// report adds the errors, and the latencies of the writes that were due in the period, to the result.
func (s *smallClients) report(r *result, from, to time.Time) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	var samples []time.Duration
	for _, w := range s.writes {
		if !w.due.Before(from) && w.due.Before(to) {
			samples = append(samples, w.latency)
		}
	}
	r.writer, r.errors, r.firstError = summarize(samples), s.errors, s.firstError
}

// close must follow the end of the run's context, or the lease and the watch count as lost.
func (s *smallClients) close() {
	s.finishCalls()
	for _, client := range []*clientv3.Client{s.writer, s.reader, s.watcher, s.holder} {
		client.Close()
	}
}
