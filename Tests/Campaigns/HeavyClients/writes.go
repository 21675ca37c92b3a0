package main

// Neighbours that write or delete much.

import (
	"context"
	"fmt"
	"strings"

	pb "go.etcd.io/etcd/etcdserver/etcdserverpb"
)

// maxWrittenBytes bounds the history that one neighbour adds. Three of them and the store stay far below the quota.
const maxWrittenBytes = 150 * mB

func bigValues(g generator) neighbour {
	c, size := g.clients(256), pick(g, 50*kB, 500*kB, maxPayload, maxPayload)
	keys, previous := pick(g, 1, 1000), g.flag()
	return neighbour{
		details: fmt.Sprintf("%d B on %d keys, prev_kv %t, %v", size, keys, previous, c),
		play: func(ctx context.Context, a *actor) {
			a.send(ctx, c, maxWrittenBytes/size, func(n int) request {
				key := []byte(fmt.Sprint(g.prefix, n%keys))
				return encode("KV/Put", &pb.PutRequest{Key: key, Value: value(n, size), PrevKv: previous})
			})
		},
	}
}

// parallelPuts uses gRPC's own client, which interleaves the bytes of all its calls.
func parallelPuts(g generator) neighbour {
	at, size := g.role(), pick(g, 30*kB, 200*kB, mB)
	count := clamp(100*mB/size, 1, 2000)
	return neighbour{
		details: fmt.Sprintf("%d at once of %d B at the %v", count, size, at),
		play: func(run context.Context, a *actor) {
			connection := dialGRPC(a.member(at).address)
			a.own(connection)
			together(count, func(n int) {
				ctx, done := a.begin(run)
				defer done()
				put := &pb.PutRequest{Key: []byte(fmt.Sprint(g.prefix, n)), Value: value(n, size)}
				_, err := pb.NewKVClient(connection).Put(ctx, put)
				a.count(run, err)
			})
		},
	}
}

// bigTransactions fills requests to the size limit, either with values or with long keys.
func bigTransactions(g generator) neighbour {
	c, count, previous := g.clients(64), pick(g, 1, 16, maxOperations, maxOperations), g.flag()
	size := maxPayload / count
	padding := pick(g, 0, 0, size)
	// Both engines keep every key in memory, so long keys are overwritten, not added.
	prefix := g.prefix + strings.Repeat("k", padding)
	return neighbour{
		details: fmt.Sprintf("%d puts, keys of %d B, values of %d B, prev_kv %t, %v",
			count, len(prefix), size-padding, previous, c),
		play: func(ctx context.Context, a *actor) {
			a.send(ctx, c, maxWrittenBytes/maxPayload, func(n int) request {
				txn := &pb.TxnRequest{}
				for k := 0; k < count; k++ {
					key := []byte(fmt.Sprint(prefix, n%4*count+k))
					put := &pb.PutRequest{Key: key, Value: value(n+k, size-padding), PrevKv: previous}
					txn.Success = append(txn.Success, putOp(put))
				}
				return encode("KV/Txn", txn)
			})
		},
	}
}

func smallPuts(g generator) neighbour {
	c, own := g.clients(2000), store{g.prefix, pick(g, 1, 100_000), pick(g, 0, 256)}
	return neighbour{
		details: fmt.Sprintf("%v, %v", own, c),
		play: func(ctx context.Context, a *actor) {
			a.send(ctx, c, 300_000, func(n int) request {
				return encode("KV/Put", &pb.PutRequest{Key: own.key(n % own.keys), Value: value(n, own.valueBytes)})
			})
		},
	}
}

// prefixDelete deletes the whole store with one request, which is a delete or a transaction of deletes.
func prefixDelete(g generator) neighbour {
	at, parts, previous := g.role(), pick(g, 1, 1, maxOperations), g.flag()
	s := g.store
	remove := encode("KV/DeleteRange", &pb.DeleteRangeRequest{Key: s.key(0), RangeEnd: s.end(), PrevKv: previous})
	if parts > 1 {
		txn := &pb.TxnRequest{}
		for n := 0; n < parts; n++ {
			from, to := s.key(s.keys*n/parts), s.key(s.keys*(n+1)/parts)
			part := &pb.DeleteRangeRequest{Key: from, RangeEnd: to, PrevKv: previous}
			txn.Success = append(txn.Success, deleteOp(part))
		}
		remove = encode("KV/Txn", txn)
	}
	watchers, watch := clients{g.role(), pick(g, 0, 1, 10), 1}, g.watchRequest(s.prefix)
	watch.PrevKv = true
	return neighbour{
		details: fmt.Sprintf("%d parts at the %v, prev_kv %t, %d prev_kv watchers at the %v",
			parts, at, previous, watchers.connections, watchers.at),
		play: func(ctx context.Context, a *actor) {
			from := *watch
			from.StartRevision = a.revision(ctx, leader) + 1
			concurrently(
				func() { a.watch(ctx, watchers, &from, 1) },
				func() { a.count(ctx, a.connect(at).call(ctx, remove)) })
		},
	}
}
