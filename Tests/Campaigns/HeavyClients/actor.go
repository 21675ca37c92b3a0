package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/etcdserver/etcdserverpb"
)

// neighbour is a heavy client, or a fault of the spare follower, with all its parameters.
type neighbour struct {
	kind    string
	details string
	// prepare, if set, runs before the small writer's latency is measured.
	prepare func(context.Context, *actor)
	// play returns when the context ends, or earlier.
	play          func(context.Context, *actor)
	minDuration   time.Duration
	disturbsSpare bool
	// ownDiskMB, if set, makes it the only neighbour, on disks of this size. Its data always fit.
	ownDiskMB int
}

// actor is a neighbour in one run. It owns the neighbour's connections and counts its calls.
type actor struct {
	neighbour
	cluster *cluster
	verdict *verdict
	// timeout limits each call that is not slow on purpose. 0: no limit.
	timeout time.Duration
	// burst ends when the neighbour stops starting calls. It is nil during the preparation.
	burst context.Context
	// running counts the calls that have a timeout.
	running atomic.Int64

	mutex           sync.Mutex
	connections     []io.Closer
	isDisconnected  bool
	served, refused int
	firstRefusal    error
}

// member keeps the calls of other neighbours away from a spare follower that is disturbed.
func (a *actor) member(r role) *member {
	if r == spare && a.cluster.hasDisturbedSpare() && !a.disturbsSpare {
		r = follower
	}
	return a.cluster.roles[r]
}

// begin starts a call. The caller calls done when it has ended.
func (a *actor) begin(ctx context.Context) (_ context.Context, done func()) {
	if a.timeout == 0 {
		return ctx, func() {}
	}
	ctx, cancel := context.WithTimeout(ctx, a.timeout)
	a.running.Add(1)
	return ctx, func() {
		cancel()
		a.running.Add(-1)
	}
}

func (a *actor) mayStartCall(ctx context.Context) bool {
	return ctx.Err() == nil && (a.burst == nil || a.burst.Err() == nil)
}

// own closes the connection at the end of the play.
func (a *actor) own(connection io.Closer) {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	if a.isDisconnected {
		connection.Close()
	} else {
		a.connections = append(a.connections, connection)
	}
}

func (a *actor) disconnect() {
	a.mutex.Lock()
	connections := a.connections
	a.connections, a.isDisconnected = nil, true
	a.mutex.Unlock()
	for _, connection := range connections {
		connection.Close()
	}
}

func (a *actor) dial(address string) (net.Conn, error) {
	connection, err := net.DialTimeout("tcp", address, 2*time.Second)
	if err != nil {
		return nil, err
	}
	// Sockets in TIME_WAIT would use up the ephemeral ports of later runs.
	connection.(*net.TCPConn).SetLinger(0)
	a.own(connection)
	return connection, nil
}

// connect returns a new connection to the member.
func (a *actor) connect(r role) caller {
	c := newCaller(a.member(r).address, a.dial)
	c.begin = a.begin
	return c
}

// count records the outcome of a call and returns whether it succeeded. Calls that the end interrupts do not count.
func (a *actor) count(ctx context.Context, err error) bool {
	if err != nil && ctx.Err() != nil {
		return false
	}
	if err != nil && !isAnswer(err) {
		call := callError{label: "a call"}
		errors.As(err, &call)
		a.verdict.failCall(a.kind+", "+call.label, err)
	}
	a.record(err)
	return err == nil
}

// record counts a call for the summary, without judging it.
func (a *actor) record(err error) {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	if err == nil {
		a.served++
	} else if a.refused++; a.refused == 1 {
		a.firstRefusal = err
	}
}

func (a *actor) summary() string {
	text := fmt.Sprintf("%s: %s; %d served, %d refused", a.kind, a.details, a.served, a.refused)
	if a.firstRefusal != nil {
		text += fmt.Sprintf(" (%v)", a.firstRefusal)
	}
	return text
}

// clients is a group of callers, each of which sends its next request when it has an answer.
type clients struct {
	at                         role
	connections, perConnection int
}

func (c clients) String() string {
	return fmt.Sprintf("%d connections x %d calls at the %v", c.connections, c.perConnection, c.at)
}

// maxCalls bounds a neighbour that has no lower limit of its own.
const maxCalls = 1_000_000

// send makes up to total calls and waits for them.
func (a *actor) send(ctx context.Context, c clients, total int, build func(n int) request) {
	var next atomic.Int64
	together(c.connections, func(int) {
		connection := a.connect(c.at)
		together(c.perConnection, func(int) {
			for n := int(next.Add(1)) - 1; n < total && a.mayStartCall(ctx); n = int(next.Add(1)) - 1 {
				if !a.count(ctx, connection.call(ctx, build(n))) {
					// Without this pause, refused calls would take the processors from the members.
					pause(ctx, pollInterval)
				}
			}
		})
	})
}

// repeat sends one request until the burst ends.
func (a *actor) repeat(ctx context.Context, c clients, r request) {
	a.send(ctx, c, maxCalls, func(int) request { return r })
}

// hold opens a stream for each of the clients, sends the request on it, and reads until the context ends.
func (a *actor) hold(ctx context.Context, c clients, r request) {
	together(c.connections, func(int) {
		connection := a.connect(c.at)
		together(c.perConnection, func(int) { a.count(ctx, connection.holdStream(ctx, r)) })
	})
}

// holdUnfinished is like hold, with a request that never ends. A member may take the memory of such a request back.
func (a *actor) holdUnfinished(ctx context.Context, at role, connections int, r request) {
	together(connections, func(int) {
		started := time.Now()
		err := a.connect(at).holdStream(ctx, r)
		if isResetForStall(err, time.Since(started)) {
			a.record(err)
		} else {
			a.count(ctx, err)
		}
	})
}

// repeating is a neighbour that sends one request for the whole play.
func repeating(c clients, r request, details string) neighbour {
	return neighbour{
		details: fmt.Sprintf("%s, %v", details, c),
		play:    func(ctx context.Context, a *actor) { a.repeat(ctx, c, r) },
	}
}

// traffic is a steady stream of puts at the leader, on 100 keys under a prefix.
type traffic struct {
	prefix                string
	perSecond, valueBytes int
}

func (t traffic) String() string { return fmt.Sprintf("%d puts/s of %d B", t.perSecond, t.valueBytes) }

func (t traffic) put(n int) request {
	key := fmt.Sprint(t.prefix, n%100)
	return encode("KV/Put", &pb.PutRequest{Key: []byte(key), Value: value(n, t.valueBytes)})
}

// write sends the traffic until the burst ends.
func (a *actor) write(ctx context.Context, t traffic) {
	const inFlight = 64
	connection := a.connect(leader)
	pace(ctx, t.perSecond, inFlight, func(n int, _ time.Time) {
		if a.mayStartCall(ctx) {
			a.count(ctx, connection.call(ctx, t.put(n)))
		}
	})
}

// revision is the member's current revision, or 0 if it does not answer.
func (a *actor) revision(ctx context.Context, r role) int64 {
	status, err := a.member(r).status(ctx)
	if err != nil {
		return 0
	}
	return status.Header.Revision
}
