package main

// A neighbour whose requests are drawn from the protocol's descriptors: any method, and any of its fields. A field's
// name only selects plausible values. A field that has no such hint gets values of its type.

import (
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"math/rand"
	"sort"
	"strings"

	"github.com/gogo/protobuf/proto"
	"github.com/gogo/protobuf/protoc-gen-gogo/descriptor"
	"go.etcd.io/etcd/auth/authpb"
	pb "go.etcd.io/etcd/etcdserver/etcdserverpb"
	"google.golang.org/protobuf/encoding/protowire"
)

// These methods change what the small clients rely on: the members, the leader, the login, the alarms.
var excludedMethods = map[string]bool{
	"Cluster/MemberAdd": true, "Cluster/MemberRemove": true, "Cluster/MemberUpdate": true,
	"Cluster/MemberPromote": true, "Maintenance/MoveLeader": true, "Maintenance/Alarm": true, "Auth/AuthEnable": true,
}

// These methods are drawn more often, because their messages have most of the fields.
var methodWeights = map[string]int{"KV/Txn": 60, "KV/Range": 15, "KV/Put": 8, "KV/DeleteRange": 8, "Watch/Watch": 12}

type method struct {
	name, input string
	// isOpenEnded is true if the client decides when the stream ends.
	isOpenEnded bool
}

type protocol struct {
	methods  []method
	messages map[string]*descriptor.DescriptorProto
	enums    map[string]*descriptor.EnumDescriptorProto
}

var etcdProtocol = readProtocol(&pb.RangeRequest{}, &authpb.Permission{})

// readProtocol reads the files that declare these messages.
func readProtocol(samples ...interface{ Descriptor() ([]byte, []int) }) protocol {
	p := protocol{nil, map[string]*descriptor.DescriptorProto{}, map[string]*descriptor.EnumDescriptorProto{}}
	for _, sample := range samples {
		compressed, _ := sample.Descriptor()
		var file descriptor.FileDescriptorProto
		reader, err := gzip.NewReader(bytes.NewReader(compressed))
		if err == nil {
			encoded, _ := io.ReadAll(reader)
			err = proto.Unmarshal(encoded, &file)
		}
		if err != nil {
			panic(err)
		}
		p.declare("."+file.GetPackage(), file.MessageType, file.EnumType)
		for _, service := range file.Service {
			for _, m := range service.Method {
				if name := service.GetName() + "/" + m.GetName(); !excludedMethods[name] {
					drawn := method{name, m.GetInputType(), m.GetClientStreaming()}
					p.methods = append(p.methods, copies(1+methodWeights[name], drawn)...)
				}
			}
		}
	}
	return p
}

func (p protocol) declare(scope string, ms []*descriptor.DescriptorProto, es []*descriptor.EnumDescriptorProto) {
	for _, e := range es {
		p.enums[scope+"."+e.GetName()] = e
	}
	for _, m := range ms {
		p.messages[scope+"."+m.GetName()] = m
		p.declare(scope+"."+m.GetName(), m.NestedType, m.EnumType)
	}
}

// drawing is the state of one request while it is drawn.
type drawing struct {
	store store
	lease int64
	// used has the fields that were set, such as "PutRequest.ignore_value".
	used map[string]bool
	// keys counts the keys that were drawn. Each is the next one of the store, so that puts do not collide.
	keys int
	// copiedBytes is what the request writes without containing it.
	copiedBytes int
}

// share is what one message may use of a request. The elements of a list divide it.
type share struct{ bytes, keysRead, operations int }

func (d *drawing) message(g generator, name string, s share) []byte {
	m := etcdProtocol.messages[name]
	chosen := map[int32]*descriptor.FieldDescriptorProto{}
	for _, n := range g.random.Perm(len(m.Field)) {
		if f := m.Field[n]; f.OneofIndex != nil && (s.operations > 2 || f.GetTypeName() != ".etcdserverpb.TxnRequest") {
			chosen[f.GetOneofIndex()] = f
		}
	}
	var encoded []byte
	for _, f := range m.Field {
		if f.OneofIndex != nil && chosen[f.GetOneofIndex()] != f || f.OneofIndex == nil && !isSet(g, f) {
			continue
		}
		d.used[m.GetName()+"."+f.GetName()] = true
		count, each := 1, s
		if f.GetLabel() == descriptor.FieldDescriptorProto_LABEL_REPEATED {
			count = clamp(pick(g, 1, 2, 16, maxOperations, maxOperations), 1, s.operations)
			// A transaction has three lists.
			each = share{s.bytes / 3 / count, s.keysRead / 2 / count, (s.operations - count) / count}
		}
		// Most lists repeat one element, with the next key each time.
		seed, isMixed := g.random.Int63(), g.random.Intn(4) == 0
		for n := 0; n < count; n++ {
			if isMixed {
				seed++
			}
			encoded = d.field(generator{random: rand.New(rand.NewSource(seed)), prefix: g.prefix}, f, each, encoded)
		}
	}
	return encoded
}

// isSet leaves out most fields, except those without which a request is refused or does little.
func isSet(g generator, f *descriptor.FieldDescriptorProto) bool {
	switch f.GetName() {
	case "key", "name", "user", "role", "ID", "success":
		return g.random.Intn(30) > 0
	case "range_end", "value", "prev_kv":
		return g.flag()
	}
	return g.random.Intn(3) == 0
}

func (d *drawing) field(g generator, f *descriptor.FieldDescriptorProto, s share, to []byte) []byte {
	number := protowire.Number(f.GetNumber())
	counted := func(body []byte) []byte {
		return protowire.AppendBytes(protowire.AppendTag(to, number, protowire.BytesType), body)
	}
	varint := func(value int64) []byte {
		return protowire.AppendVarint(protowire.AppendTag(to, number, protowire.VarintType), uint64(value))
	}
	switch f.GetType() {
	case descriptor.FieldDescriptorProto_TYPE_MESSAGE:
		return counted(d.message(g, f.GetTypeName(), s))
	case descriptor.FieldDescriptorProto_TYPE_STRING:
		return counted([]byte(g.prefix + strings.Repeat("n", pick(g, 0, 0, 40))))
	case descriptor.FieldDescriptorProto_TYPE_BYTES:
		return counted(d.bytes(g, f.GetName(), s))
	case descriptor.FieldDescriptorProto_TYPE_ENUM:
		return varint(int64(pick(g, etcdProtocol.enums[f.GetTypeName()].Value...).GetNumber()))
	case descriptor.FieldDescriptorProto_TYPE_BOOL:
		if f.GetName() == "ignore_value" {
			d.copiedBytes += d.store.valueBytes
		}
		return varint(1)
	}
	if f.GetName() == "lease" || f.GetName() == "ID" {
		return varint(d.lease)
	}
	return varint(pick[int64](g, 1, 2, 2, 5, 5, 60, 500, 1<<30, -1))
}

// bytes keeps all keys within the store, away from those of the small clients.
func (d *drawing) bytes(g generator, name string, s share) []byte {
	switch name {
	case "key":
		d.keys++
		return d.store.key((d.keys - 1) % d.store.keys)
	case "range_end":
		width := clamp(pick(g, 20, d.store.keys/10, d.store.keys, d.store.keys), 1, s.keysRead+1)
		return d.store.key((d.keys+d.store.keys-1)%d.store.keys + width)
	}
	return value(d.keys, clamp(pick(g, 16, kB, 50*kB, maxPayload), 0, clamp(s.bytes-100, 0, maxPayload)))
}

type rawMessage []byte

func (m rawMessage) Marshal() ([]byte, error) { return m, nil }

// drawnCall is one request, and the clients that repeat it.
type drawnCall struct {
	method
	request
	clients
	total  int
	fields []string
}

// maxCopiedBytes bounds what the calls of one request write in all. It is less than half of the quota.
const maxCopiedBytes = 800 * mB

func (g generator) drawCall(m method, lease int64) drawnCall {
	var d drawing
	var body rawMessage
	for isLegal := false; !isLegal; {
		d = drawing{store: g.store, lease: lease, used: map[string]bool{}}
		body = d.message(g, m.input, share{maxPayload, maxKeysCompared, maxOperations})
		// Few requests should end at this check.
		isLegal = !d.used["PutRequest.ignore_value"] || !d.used["PutRequest.value"] || g.random.Intn(8) == 0
	}
	call := drawnCall{method: m, request: encode(m.name, body), clients: g.clients(pick(g, 4, 32, 100))}
	bytesEach := len(body) + d.copiedBytes + 1
	call.total = clamp(call.connections*call.perConnection, maxWrittenBytes/3/bytesEach, maxCalls)
	call.total = clamp(call.total, 1, clamp(maxCopiedBytes/bytesEach, 1, maxCalls))
	for field := range d.used {
		call.fields = append(call.fields, field)
	}
	sort.Strings(call.fields)
	return call
}

func drawnRequests(g generator) neighbour {
	lease := g.leaseID()
	calls := make([]drawnCall, pick(g, 1, 2, 3))
	var details []string
	for n := range calls {
		c := g.drawCall(pick(g, etcdProtocol.methods...), lease)
		c.label = fmt.Sprint("request ", n, ", ", c.name)
		calls[n] = c
		details = append(details, fmt.Sprintf("%s of %d B %v, %v", c.label, len(c.body), c.fields, c.clients))
	}
	return neighbour{
		details: strings.Join(details, "; "),
		prepare: func(ctx context.Context, a *actor) {
			grant := &pb.LeaseGrantRequest{ID: lease, TTL: longTTLSeconds}
			a.count(ctx, a.connect(leader).call(ctx, encode("Lease/LeaseGrant", grant)))
		},
		play: func(ctx context.Context, a *actor) {
			together(len(calls), func(n int) {
				if c := calls[n]; c.isOpenEnded {
					a.hold(ctx, c.clients, c.request)
				} else {
					a.send(ctx, c.clients, c.total, func(int) request { return c.request })
				}
			})
		},
	}
}
