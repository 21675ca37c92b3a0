package main

// The rows of `compare-etcd --delay`. Each has a connection and a prefix of its own, and checks every response.

import (
	"fmt"
	"log"
	"os"
	"regexp"
	"strings"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/etcdserver/api/v3lock/v3lockpb"
	pb "go.etcd.io/etcd/etcdserver/etcdserverpb"
)

// A row is the median of the samples that start within this time, and of at most this many.
const (
	samplingTime = 400 * time.Millisecond
	maxSamples   = 51
)

var smallValue = strings.Repeat("v", 256)

type fixture struct {
	*clientv3.Client
	prefix string
}

// operation prepares its data, and returns the call to measure.
type operation func(fixture) func()

type measurement func(fixture) time.Duration

var rows = []struct {
	name    string
	measure measurement
}{
	{"get", single(get())},
	{"get, serializable", single(get(clientv3.WithSerializable()))},
	{"3,000 gets at once", burst(3000, get())},
	{"list of 30 keys", single(list(30, 8))},
	{"3,000 lists of 30 keys at once", burst(3000, list(30, 8))},
	{"list of 10 MB", single(list(10_000, 1000))},
	{"put", single(put(256))},
	{"put of 1 MB", single(put(1_000_000))},
	{"3,000 puts at once", burst(3000, put(256))},
	{"read transaction", single(transaction(false))},
	{"1,000 read transactions at once", burst(1000, transaction(false))},
	{"write transaction", single(transaction(true))},
	{"1,000 write transactions at once", burst(1000, transaction(true))},
	{"lease grant", single(func(f fixture) func() { return func() { f.grant() } })},
	{"lease renewal", single(renewal)},
	{"200 lease renewals at once", burst(200, renewal)},
	{"lease time to live", single(timeToLive(0))},
	{"lease time to live with keys", single(timeToLive(1, clientv3.WithAttachedKeys()))},
	{"lease revocation", revocation},
	{"lock and unlock", single(locking(1))},
	{"lock, 5 contenders", single(locking(5))},
	{"watch creation", single(func(f fixture) func() { return func() { watch(f.Client, f.prefix) } })},
	{"watch, put to event", putToEvent},
	{"login", login},
}

// printRows prints the name and the milliseconds of each row that matches.
func printRows(pattern *regexp.Regexp) {
	for index, row := range rows {
		if pattern.MatchString(row.name) {
			log.SetPrefix(row.name + ": ")
			f := fixture{connect(), fmt.Sprintf("/%d/%d/", os.Getpid(), index)}
			fmt.Printf("%s\t%f\n", row.name, milliseconds(row.measure(f)))
			f.Close()
		}
	}
}

func median(sample func() time.Duration) time.Duration {
	var samples []time.Duration
	for start := time.Now(); len(samples) == 0 || time.Since(start) < samplingTime && len(samples) < maxSamples; {
		samples = append(samples, sample())
	}
	return percentile(samples, 50)
}

func single(prepare operation) measurement {
	return func(f fixture) time.Duration {
		call := prepare(f)
		return median(func() time.Duration { return timed(call) })
	}
}

func burst(count int, prepare operation) measurement {
	return single(func(f fixture) func() {
		call := prepare(f)
		return func() { together(count, func(int) { call() }) }
	})
}

func (f fixture) grant() clientv3.LeaseID {
	response := must(f.Grant(background, ttlSeconds))
	require(response.TTL == ttlSeconds, "the response is %v", response)
	return response.ID
}

func get(options ...clientv3.OpOption) operation {
	return func(f fixture) func() {
		must(f.Put(background, f.prefix, smallValue))
		return func() {
			found := must(f.Get(background, f.prefix, options...)).Kvs
			require(len(found) == 1 && string(found[0].Value) == smallValue, "found %v", found)
		}
	}
}

func list(keys, valueBytes int) operation {
	const batch = 100
	return func(f fixture) func() {
		together((keys+batch-1)/batch, func(part int) {
			var puts []clientv3.Op
			for n := part * batch; n < keys && len(puts) < batch; n++ {
				puts = append(puts, clientv3.OpPut(fmt.Sprint(f.prefix, n), strings.Repeat("v", valueBytes)))
			}
			must(f.Txn(background).Then(puts...).Commit())
		})
		return func() {
			found := must(f.Get(background, f.prefix, clientv3.WithPrefix())).Kvs
			require(len(found) == keys && len(found[keys-1].Value) == valueBytes, "found %d keys", len(found))
		}
	}
}

func put(valueBytes int) operation {
	return func(f fixture) func() {
		value := strings.Repeat("v", valueBytes)
		before := must(f.Get(background, f.prefix)).Header.Revision
		return func() {
			require(must(f.Put(background, f.prefix, value)).Header.Revision > before, "the revision did not move")
		}
	}
}

func transaction(writes bool) operation {
	return func(f fixture) func() {
		must(f.Put(background, f.prefix, smallValue))
		then := clientv3.OpGet(f.prefix)
		if writes {
			then = clientv3.OpPut(f.prefix, smallValue)
		}
		return func() {
			exists := clientv3.Compare(clientv3.Version(f.prefix), ">", 0)
			response := must(f.Txn(background).If(exists).Then(then).Commit())
			require(response.Succeeded && len(response.Responses) == 1, "the response is %v", response)
		}
	}
}

func renewal(f fixture) func() {
	lease := f.grant()
	return func() { require(must(f.KeepAliveOnce(background, lease)).TTL == ttlSeconds, "the TTL is wrong") }
}

func timeToLive(keys int, options ...clientv3.LeaseOption) operation {
	return func(f fixture) func() {
		lease := f.grant()
		must(f.Put(background, f.prefix, smallValue, clientv3.WithLease(lease)))
		return func() {
			response := must(f.TimeToLive(background, lease, options...))
			require(response.TTL > 0 && len(response.Keys) == keys, "the response is %v", response)
		}
	}
}

func revocation(f fixture) time.Duration {
	return median(func() time.Duration {
		lease := f.grant()
		return timed(func() { must(f.Revoke(background, lease)) })
	})
}

// locking lets each contender take and release one lock of the server's Lock service.
func locking(contenders int) operation {
	return func(f fixture) func() {
		service := v3lockpb.NewLockClient(f.ActiveConnection())
		sessions := make([]int64, contenders)
		together(contenders, func(n int) { sessions[n] = int64(f.grant()) })
		return func() {
			together(contenders, func(n int) {
				request := &v3lockpb.LockRequest{Name: []byte(f.prefix), Lease: sessions[n]}
				key := must(service.Lock(background, request)).Key
				require(string(key) == fmt.Sprintf("%s/%x", f.prefix, sessions[n]), "the key is %s", key)
				must(service.Unlock(background, &v3lockpb.UnlockRequest{Key: key}))
			})
		}
	}
}

func putToEvent(f fixture) time.Duration {
	responses := watch(f.Client, f.prefix)
	return median(func() time.Duration {
		revision := make(chan int64, 1)
		start := time.Now()
		go func() { revision <- must(f.Put(background, f.prefix, smallValue)).Header.Revision }()
		events := (<-responses).Events
		elapsed := time.Since(start)
		require(len(events) == 1 && events[0].Kv.ModRevision == <-revision, "the events are %v", events)
		return elapsed
	})
}

// login enables authentication for its own time.
func login(f fixture) time.Duration {
	const root, password = "root", "benchmark"
	must(f.UserAdd(background, root, password))
	must(f.UserGrantRole(background, root, root))
	must(f.AuthEnable(background))
	service := pb.NewAuthClient(f.ActiveConnection())
	request := &pb.AuthenticateRequest{Name: root, Password: password}
	elapsed := median(func() time.Duration {
		return timed(func() { require(must(service.Authenticate(background, request)).Token != "", "no token") })
	})
	administrator := must(clientv3.New(clientv3.Config{Endpoints: f.Endpoints(), Username: root, Password: password}))
	defer administrator.Close()
	must(administrator.AuthDisable(background))
	must(f.UserDelete(background, root))
	return elapsed
}

// fill writes the entries that a stopped member must catch up with: 32 MB in all.
func fill() time.Duration {
	value := strings.Repeat("v", 32_000_000 / *calls)
	return parallel(callers, func(worker int, client *clientv3.Client) {
		for n := worker; n < *calls; n += callers {
			must(client.Put(background, fmt.Sprint("/fill/", n), value))
		}
	})
}
