// The loads of go-client and of `compare-etcd --delay`. They check every answer. Those in this file print the seconds
// that their calls took.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"regexp"
	"runtime"
	"strings"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/etcdserver/etcdserverpb"
	"golang.org/x/net/http2"
)

const (
	connections = 10
	callers     = 400
	ttlSeconds  = 600
)

var (
	endpoint    = flag.String("endpoint", "", "HOST:PORT")
	calls       = flag.Int("calls", 0, "the number of calls or connections")
	leases      = flag.Int("leases", 0, "the number of leases to renew, with the IDs from 1 on")
	certificate = flag.String("certificate", "", "the server's certificate")
	rate        = flag.Int("rate", 1000, "the puts a second beside watchers")
	roundTrip   = flag.Duration("round-trip", 0, "the delay that the proxy adds, both ways together")
	curves      = map[string]tls.CurveID{"X25519": tls.X25519, "P-256": tls.CurveP256, "P-384": tls.CurveP384}
	background  = context.Background()
)

func must[Value any](value Value, err error) Value {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

// parallel runs the workers, which share the clients, and returns their time.
func parallel(workers int, work func(worker int, client *clientv3.Client)) time.Duration {
	clients := connectMany(connections)
	return timed(func() { together(workers, func(worker int) { work(worker, clients[worker%connections]) }) })
}

// transactions updates keys as Kubernetes does: each caller compares the revision of its key, and then puts it.
func transactions() time.Duration {
	var begun atomic.Int64
	value := strings.Repeat("v", 256)
	return parallel(callers, func(worker int, client *clientv3.Client) {
		key := fmt.Sprintf("/benchmark/%d/%d", os.Getpid(), worker)
		revision := int64(0)
		for begun.Add(1) <= int64(*calls) {
			isCurrent := clientv3.Compare(clientv3.ModRevision(key), "=", revision)
			update := client.Txn(background).If(isCurrent).Then(clientv3.OpPut(key, value)).Else(clientv3.OpGet(key))
			answer := must(update.Commit())
			if !answer.Succeeded {
				log.Fatalf("%s does not have revision %d", key, revision)
			}
			revision = answer.Header.Revision
		}
	})
}

func grants() time.Duration {
	var last atomic.Int64
	return parallel(callers, func(_ int, client *clientv3.Client) {
		service := etcdserverpb.NewLeaseClient(client.ActiveConnection())
		for id := last.Add(1); id <= int64(*calls); id = last.Add(1) {
			must(service.LeaseGrant(background, &etcdserverpb.LeaseGrantRequest{ID: id, TTL: ttlSeconds}))
		}
	})
}

// renewals sends the renewals of all of a client's leases on one stream, as KeepAlive does, but without its pauses.
func renewals() time.Duration {
	own := *leases / connections
	return parallel(connections, func(worker int, client *clientv3.Client) {
		stream := must(etcdserverpb.NewLeaseClient(client.ActiveConnection()).LeaseKeepAlive(background))
		first := int64(worker*own + 1)
		for round := 0; round < *calls / *leases; round++ {
			sent := make(chan struct{})
			go func() {
				defer close(sent)
				for id := first; id < first+int64(own); id++ {
					must(0, stream.Send(&etcdserverpb.LeaseKeepAliveRequest{ID: id}))
				}
			}()
			for id := first; id < first+int64(own); id++ {
				if answer := must(stream.Recv()); answer.ID != id || answer.TTL != ttlSeconds {
					log.Fatalf("the renewal of lease %d has the answer %v", id, answer)
				}
			}
			<-sent
		}
	})
}

// handshakes makes one connection after the other. Each ends when the server has sent its HTTP/2 settings.
func handshakes(curve tls.CurveID) time.Duration {
	config := tls.Config{RootCAs: x509.NewCertPool(), NextProtos: []string{"h2"}}
	config.CurvePreferences = []tls.CurveID{curve}
	config.RootCAs.AppendCertsFromPEM(must(os.ReadFile(*certificate)))
	start := time.Now()
	for count := 0; count < *calls; count++ {
		connection := must(tls.Dial("tcp", *endpoint, &config))
		must(io.WriteString(connection, http2.ClientPreface+"\x00\x00\x00\x04\x00\x00\x00\x00\x00"))
		if frame := must(http2.NewFramer(nil, connection).ReadFrame()); frame.Header().Type != http2.FrameSettings {
			log.Fatalf("the server began with %v", frame)
		}
		connection.Close()
	}
	return time.Since(start)
}

func main() {
	flag.Parse()
	switch load := flag.Arg(0); load {
	case "transactions":
		fmt.Println(transactions().Seconds())
	case "grants":
		fmt.Println(grants().Seconds())
	case "renewals":
		fmt.Println(renewals().Seconds())
	case "fill":
		fmt.Println(fill().Seconds())
	case "X25519", "P-256", "P-384":
		fmt.Println(handshakes(curves[load]).Seconds())
	case "rows":
		printRows(must(regexp.Compile(flag.Arg(1))))
	case "proxy":
		// A goroutine in nanosleep keeps its processor for a while, and must not delay the others.
		runtime.GOMAXPROCS(32)
		proxy(flag.Args()[1:])
	case "watch-burst":
		watchBurst()
	case "paused-reads":
		pausedBurst(flag.Args()[1:], readTransaction)
	case "paused-puts":
		pausedBurst(flag.Args()[1:], mediumPut)
	default:
		log.Fatalf("%q is not a load: see main.go", load)
	}
}
