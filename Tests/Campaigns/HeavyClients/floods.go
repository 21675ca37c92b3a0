package main

// Neighbours with very many users, roles or connections.

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"

	"go.etcd.io/etcd/auth/authpb"
	pb "go.etcd.io/etcd/etcdserver/etcdserverpb"
)

// userFlood adds users, roles or permissions while another client lists them. Authentication stays off.
func userFlood(g generator) neighbour {
	c, sort := g.clients(200), pick(g, "users", "users with passwords", "roles", "permissions of one role")
	prefix := g.prefix + strings.Repeat("n", pick(g, 0, 400))
	total, list := 50_000, encode("Auth/UserList", &pb.AuthUserListRequest{})
	build := func(name string) request {
		options := &authpb.UserAddOptions{NoPassword: true}
		return encode("Auth/UserAdd", &pb.AuthUserAddRequest{Name: name, Options: options})
	}
	switch sort {
	case "users with passwords":
		build = func(name string) request {
			return encode("Auth/UserAdd", &pb.AuthUserAddRequest{Name: name, Password: "password"})
		}
	case "roles":
		list = encode("Auth/RoleList", &pb.AuthRoleListRequest{})
		build = func(name string) request { return encode("Auth/RoleAdd", &pb.AuthRoleAddRequest{Name: name}) }
	case "permissions of one role":
		total, list = 5000, encode("Auth/RoleGet", &pb.AuthRoleGetRequest{Role: prefix})
		build = func(key string) request {
			permission := &authpb.Permission{PermType: authpb.READWRITE, Key: []byte(key)}
			grant := &pb.AuthRoleGrantPermissionRequest{Name: prefix, Perm: permission}
			return encode("Auth/RoleGrantPermission", grant)
		}
	}
	return neighbour{
		details: fmt.Sprintf("%s, names of %d B, %v", sort, len(prefix), c),
		prepare: func(ctx context.Context, a *actor) {
			a.count(ctx, a.connect(leader).call(ctx, encode("Auth/RoleAdd", &pb.AuthRoleAddRequest{Name: prefix})))
		},
		play: func(ctx context.Context, a *actor) {
			concurrently(
				func() { a.send(ctx, c, total, func(n int) request { return build(fmt.Sprint(prefix, n)) }) },
				func() { a.repeat(ctx, clients{c.at, 1, 1}, list) })
		},
	}
}

// connectionFlood opens connections as fast as it can.
func connectionFlood(g generator) neighbour {
	const dialers = 32
	at, total := g.role(), g.upTo(4000)
	sort := pick(g, "silent", "idle after a call", "closed after a call", "with an unfinished request")
	if sort == "with an unfinished request" {
		// Each holds up to 1.5 MB, which is more than a member's memory in total.
		total = clamp(total, 1, 1000)
	}
	read := encode("KV/Range", &pb.RangeRequest{Key: []byte(g.prefix)})
	unfinished := encode("KV/Put", &pb.PutRequest{Key: []byte(g.prefix), Value: value(0, maxPayload)})
	unfinished.body = unfinished.body[:len(unfinished.body)-1]
	return neighbour{
		details: fmt.Sprintf("%d at the %v, %s", total, at, sort),
		play: func(ctx context.Context, a *actor) {
			if sort == "with an unfinished request" {
				a.holdUnfinished(ctx, at, total, unfinished)
				return
			}
			var opened atomic.Int64
			together(dialers, func(int) {
				for opened.Add(1) <= int64(total) && ctx.Err() == nil {
					if sort == "silent" {
						_, err := a.dial(a.member(at).address)
						a.count(ctx, err)
						continue
					}
					connection := a.connect(at)
					a.count(ctx, connection.call(ctx, read))
					if sort == "closed after a call" {
						connection.transport.CloseIdleConnections()
					}
				}
			})
		},
	}
}
