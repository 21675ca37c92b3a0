package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/net/http2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// dialGRPC connects in the background, and again soon after a member has restarted.
func dialGRPC(address string, options ...grpc.DialOption) *grpc.ClientConn {
	quick := backoff.Config{BaseDelay: pollInterval, Multiplier: 1.5, MaxDelay: 10 * pollInterval}
	connection, err := grpc.Dial(address, append(options, grpc.WithInsecure(), grpc.WithNoProxy(),
		grpc.WithConnectParams(grpc.ConnectParams{Backoff: quick, MinConnectTimeout: 20 * time.Second}))...)
	if err != nil {
		// A dial that does not block fails only for wrong options.
		panic(err)
	}
	return connection
}

// request is an encoded call. Neighbours encode it once and send it many times.
type request struct {
	method string
	body   []byte
	// label names the request in a report. It is the method, unless a neighbour has several requests for one.
	label string
}

type message interface{ Marshal() ([]byte, error) }

// encode frames the messages of a call to a method such as "KV/Range".
func encode(method string, messages ...message) request {
	var body []byte
	for _, m := range messages {
		encoded, err := m.Marshal()
		if err != nil {
			panic(err)
		}
		body = append(binary.BigEndian.AppendUint32(append(body, 0), uint32(len(encoded))), encoded...)
	}
	return request{"/etcdserverpb." + method, body, method}
}

// caller is one connection that makes gRPC calls and discards the answers as they arrive. gRPC's own client would
// hold each answer in memory, and answers here have up to gigabytes.
type caller struct {
	address   string
	transport *http2.Transport
	// begin, if set, gives a call its timeout.
	begin func(context.Context) (context.Context, func())
}

func newCaller(address string, dial func(address string) (net.Conn, error)) caller {
	return caller{address: address, transport: &http2.Transport{
		AllowHTTP:                  true,
		DisableCompression:         true,
		StrictMaxConcurrentStreams: true,
		DialTLS:                    func(_, _ string, _ *tls.Config) (net.Conn, error) { return dial(address) },
	}}
}

// call sends the request and reads the whole answer.
func (c caller) call(ctx context.Context, r request) error {
	if c.begin != nil {
		var done func()
		ctx, done = c.begin(ctx)
		defer done()
	}
	if err := c.exchange(ctx, r.method, bytes.NewReader(r.body)); err != nil {
		return callError{r.label, err}
	}
	return nil
}

// stream sends the request, leaves the stream open, and reads until the context or the stream ends.
func (c caller) stream(ctx context.Context, r request) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	silence, _ := io.Pipe()
	go func() {
		<-ctx.Done()
		silence.Close()
	}()
	return c.exchange(ctx, r.method, struct {
		io.Reader
		io.Closer
	}{io.MultiReader(bytes.NewReader(r.body), silence), silence})
}

// holdStream is like stream, but it is no error if the stream stays open until the context ends.
func (c caller) holdStream(ctx context.Context, r request) error {
	if err := c.stream(ctx, r); err != nil && ctx.Err() == nil {
		return callError{r.label, err}
	}
	return nil
}

func (c caller) exchange(ctx context.Context, method string, body io.Reader) error {
	post, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+c.address+method, body)
	if err != nil {
		return err
	}
	post.Header = http.Header{"Content-Type": {"application/grpc"}, "Te": {"trailers"}}
	response, err := c.transport.RoundTrip(post)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if _, err := io.Copy(io.Discard, response.Body); err != nil {
		return err
	}
	// A call that fails at once has its status in the headers.
	trailer := response.Trailer
	if response.Header.Get("Grpc-Status") != "" {
		trailer = response.Header
	}
	if code := trailer.Get("Grpc-Status"); code != "0" {
		number, err := strconv.Atoi(code)
		if err != nil {
			return fmt.Errorf("the status is %q", code)
		}
		return status.Error(codes.Code(number), trailer.Get("Grpc-Message"))
	}
	return nil
}

// freezableConn stops reading from its socket once frozen is set, as a client does whose process hangs.
type freezableConn struct {
	net.Conn
	frozen *atomic.Bool
	closed chan struct{}
	once   sync.Once
}

func (c *freezableConn) Read(buffer []byte) (int, error) {
	if c.frozen.Load() {
		<-c.closed
	}
	return c.Conn.Read(buffer)
}

func (c *freezableConn) Close() error {
	c.once.Do(func() { close(c.closed) })
	return c.Conn.Close()
}
