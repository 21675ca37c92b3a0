package main

// Neighbours on slow links, and one that leaves a follower behind on a small disk.

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"

	pb "go.etcd.io/etcd/etcdserver/etcdserverpb"
)

// slowConn is a connection with a limited rate in each direction.
type slowConn struct {
	net.Conn
	ctx     context.Context
	in, out link
}

const slowPortion = 32 << 10

func (c *slowConn) Read(buffer []byte) (int, error) {
	count, err := c.Conn.Read(buffer[:clamp(len(buffer), 0, slowPortion)])
	c.in.carry(c.ctx, count)
	return count, err
}

func (c *slowConn) Write(buffer []byte) (written int, err error) {
	for written < len(buffer) && err == nil {
		var count int
		count, err = c.Conn.Write(buffer[written:clamp(len(buffer), 0, written+slowPortion)])
		c.out.carry(c.ctx, count)
		written += count
	}
	return written, err
}

func (a *actor) dialSlowly(ctx context.Context, bytesPerSecond int) func(string) (net.Conn, error) {
	return func(address string) (net.Conn, error) {
		socket, err := a.dial(address)
		slow := &slowConn{Conn: socket, ctx: ctx}
		slow.in.set(bytesPerSecond)
		slow.out.set(bytesPerSecond)
		return slow, err
	}
}

// slowClients sends one request on each of its connections. The calls have no timeout: they may outlast the play.
func slowClients(at role, count, bytesPerSecond int, r request, details string) neighbour {
	return neighbour{
		details: fmt.Sprintf("%s, %d links of %d kB/s to the %v", details, count, bytesPerSecond/kB, at),
		play: func(ctx context.Context, a *actor) {
			together(count, func(int) {
				connection := newCaller(a.member(at).address, a.dialSlowly(ctx, bytesPerSecond))
				a.count(ctx, connection.call(ctx, r))
			})
		},
	}
}

// slowReaders reads the store as often as it takes for a large answer. The transaction may also write.
func slowReaders(g generator) neighbour {
	s := g.store
	count := clamp(pick(g, 5*mB, 60*mB, 60*mB)/(s.keys*(s.valueBytes+30)), 1, maxOperations-1)
	txn := &pb.TxnRequest{Success: copies(count, rangeOp(&pb.RangeRequest{Key: s.key(0), RangeEnd: s.end()}))}
	details := fmt.Sprint(count, " reads of the store")
	if g.flag() {
		txn.Success, details = append(txn.Success, g.smallPut()), details+" and a put"
	}
	return slowClients(g.role(), pick(g, 1, 1, 3, 12), pick(g, 100*kB, mB, 10*mB), encode("KV/Txn", txn), details)
}

func slowWriters(g generator) neighbour {
	put := encode("KV/Put", &pb.PutRequest{Key: []byte(g.prefix), Value: value(0, maxPayload)})
	return slowClients(g.role(), pick(g, 1, 12, 40), pick(g, 20*kB, 300*kB), put, "a put of 1.5 MB")
}

// gatewayReaders lists the store as JSON over HTTP/1.1.
func gatewayReaders(g generator) neighbour {
	at, count, bytesPerSecond := g.role(), pick(g, 1, 4), pick(g, mB, 10*mB, unlimited)
	body, _ := json.Marshal(map[string][]byte{"key": g.store.key(0), "range_end": g.store.end()})
	list := func(ctx context.Context, a *actor) error {
		dial := a.dialSlowly(ctx, bytesPerSecond)
		client := http.Client{Transport: &http.Transport{
			Dial: func(_, address string) (net.Conn, error) { return dial(address) },
		}}
		url := "http://" + a.member(at).address + "/v3/kv/range"
		response, err := client.Post(url, "application/json", bytes.NewReader(body))
		if err != nil {
			return err
		}
		defer response.Body.Close()
		if _, err = io.Copy(io.Discard, response.Body); err == nil && response.StatusCode != http.StatusOK {
			return fmt.Errorf("HTTP %s", response.Status)
		}
		return err
	}
	return neighbour{
		details: fmt.Sprintf("%d links of %d kB/s (0: unlimited) to the %v", count, bytesPerSecond/kB, at),
		play: func(ctx context.Context, a *actor) {
			together(count, func(int) { a.count(ctx, list(ctx, a)) })
		},
	}
}

// absentFollower writes more than a disk holds, on few keys and with compactions, while the spare follower is down.
func absentFollower(g generator) neighbour {
	const diskMB, compactEveryBytes = 300, 10 * mB
	size := pick(g, 100*kB, mB)
	return neighbour{
		details:       fmt.Sprintf("%d MB in values of %d B", diskMB*3/2, size),
		disturbsSpare: true,
		ownDiskMB:     diskMB,
		prepare: func(ctx context.Context, a *actor) {
			a.member(spare).kill()
			connection := a.connect(leader)
			for written := 0; written < diskMB*3/2*mB && ctx.Err() == nil; written += compactEveryBytes {
				together(4, func(writer int) {
					put := encode("KV/Put", &pb.PutRequest{Key: []byte(g.prefix), Value: value(writer, size)})
					for n := 0; n < compactEveryBytes/4/size; n++ {
						a.count(ctx, connection.call(ctx, put))
					}
				})
				a.compact(ctx, connection, a.revision(ctx, leader), true)
			}
		},
		play: func(ctx context.Context, a *actor) { a.heal() },
	}
}
