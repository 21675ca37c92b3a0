// A service on etcd's Go client, for Tests/Campaigns/judge. It follows a configuration, keeps a registration, works
// under a lock and takes orders. Its argument names the one bug that it has.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
	"go.etcd.io/etcd/etcdserver/api/v3rpc/rpctypes"
	"go.etcd.io/etcd/etcdserver/etcdserverpb"
	"google.golang.org/grpc/metadata"
)

const (
	callLimit    = 2 * time.Second
	pause        = 100 * time.Millisecond
	leaseSeconds = 5
)

var (
	bug       = os.Args[1]
	base      = context.Background()
	endpoints = strings.Split(os.Getenv("ETCDCTL_ENDPOINTS"), ",")
)

func limited() (context.Context, context.CancelFunc) { return context.WithTimeout(base, callLimit) }

func connect(endpoints ...string) (*clientv3.Client, error) {
	config := clientv3.Config{Endpoints: endpoints, DialTimeout: callLimit}
	if bug != "no-pings" {
		config.DialKeepAliveTime, config.DialKeepAliveTimeout = 10*time.Second, time.Second
	}
	user, password := os.Getenv("ETCDCTL_USER"), os.Getenv("ETCDCTL_PASSWORD")
	if bug != "one-login" {
		config.Username, config.Password = user, password
	}
	client, err := clientv3.New(config)
	if err != nil {
		return nil, err
	}
	ctx, cancel := limited()
	defer cancel()
	if bug == "one-login" && base == context.Background() {
		var login *etcdserverpb.AuthenticateResponse
		request := &etcdserverpb.AuthenticateRequest{Name: user, Password: password}
		if login, err = etcdserverpb.NewAuthClient(client.ActiveConnection()).Authenticate(ctx, request); err == nil {
			base = metadata.AppendToOutgoingContext(base, rpctypes.TokenFieldNameGRPC, login.Token)
		}
	} else {
		_, err = client.MemberList(ctx)
	}
	if err != nil {
		client.Close()
	}
	return client, err
}

// A linearizable read fails on a member that hangs or is cut off, and shows a revision that went back.
func probe(client *clientv3.Client, known int64) error {
	if bug == "trusts-revisions" || bug == "no-pings" || bug == "no-leader-needed" {
		return nil
	}
	ctx, cancel := limited()
	defer cancel()
	answer, err := client.Get(ctx, "/config/", clientv3.WithCountOnly())
	if err == nil && answer.Header.Revision < known {
		return errors.New("the revision went back")
	}
	return err
}

// Runs the work again after each error, with a new client on the next member. A client for all members sends its
// calls to them in turn, so a third of them would meet a member that is cut off.
func forever(work func(*clientv3.Client) error) {
	for member := 0; ; member = (member + 1) % len(endpoints) {
		client, err := connect(endpoints[member])
		if err == nil {
			err = work(client)
			client.Close()
		}
		log.Print(err)
		time.Sleep(pause)
	}
}

// Returns the last revision that it has seen, when the watch has ended.
func watch(client *clientv3.Client, known int64) (int64, error) {
	ctx, cancel := context.WithCancel(base)
	defer cancel()
	if bug != "no-leader-needed" {
		ctx = clientv3.WithRequireLeader(ctx)
	}
	start := known + 1
	if known == 0 {
		start = 0
	}
	changes := client.Watch(ctx, "/config/", clientv3.WithPrefix(), clientv3.WithRev(start))
	ticker := time.NewTicker(2 * time.Second)
	defer ticker.Stop()
	for {
		select {
		case answer, isOpen := <-changes:
			if !isOpen || answer.Err() != nil {
				return known, answer.Err()
			}
			known = answer.Header.Revision
		case <-ticker.C:
			if err := probe(client, known); err != nil {
				return known, err
			}
		}
	}
}

func follow() {
	// No error may lead these bugs to a second read, which would cure them.
	readsOnce := bug == "gives-up-at-compaction" || bug == "trusts-revisions" || bug == "watches-from-now"
	var known int64
	hasRead := false
	forever(func(client *clientv3.Client) (err error) {
		if !hasRead || !readsOnce {
			ctx, cancel := limited()
			defer cancel()
			listed, err := client.Get(ctx, "/config/", clientv3.WithPrefix())
			if err != nil {
				return err
			}
			known, hasRead = listed.Header.Revision, true
		}
		known, err = watch(client, known)
		if errors.Is(err, rpctypes.ErrCompacted) && bug == "gives-up-at-compaction" {
			select {}
		}
		if bug == "watches-from-now" {
			known = 0
		}
		return err
	})
}

func openSession(client *clientv3.Client) (*concurrency.Session, error) {
	ctx, cancel := limited()
	defer cancel()
	lease, err := client.Grant(ctx, leaseSeconds)
	if err != nil {
		return nil, err
	}
	return concurrency.NewSession(client, concurrency.WithLease(lease.ID), concurrency.WithContext(base))
}

func withSession(work func(*concurrency.Session) error) {
	forever(func(client *clientv3.Client) error {
		session, err := openSession(client)
		if err != nil {
			return err
		}
		return work(session)
	})
}

func register(session *concurrency.Session) error {
	ctx, cancel := limited()
	defer cancel()
	lease := clientv3.WithLease(session.Lease())
	if _, err := session.Client().Put(ctx, "/services/orders/a", "up", lease); err != nil {
		return err
	}
	<-session.Done()
	for bug == "registers-once" {
		time.Sleep(time.Hour)
	}
	return errors.New("the lease has ended")
}

func hasEnded(session *concurrency.Session) bool {
	select {
	case <-session.Done():
		return true
	default:
		return false
	}
}

func workUnderLock(session *concurrency.Session) error {
	waiting, cancel := context.WithTimeout(base, leaseSeconds*time.Second)
	defer cancel()
	mutex := concurrency.NewMutex(session, "/locks/jobs")
	if err := mutex.Lock(waiting); err != nil {
		return err
	}
	for job := 0; ; job++ {
		isLast := hasEnded(session)
		ctx, cancel := limited()
		transaction := session.Client().Txn(ctx)
		if bug != "unfenced" {
			transaction = transaction.If(mutex.IsOwner())
		}
		answer, err := transaction.Then(clientv3.OpPut("/jobs/last", fmt.Sprint(job))).Commit()
		cancel()
		if err == nil && !answer.Succeeded {
			return errors.New("the lock is lost")
		}
		// Without a fence it completes one more job, so the bug shows wherever a pause has stopped it.
		if isLast && (bug != "unfenced" || err == nil) {
			return errors.New("the lease has ended")
		}
		time.Sleep(5 * pause)
	}
}

var order = time.Now().UnixMicro()

func takeOrders(client *clientv3.Client) error {
	for ; ; time.Sleep(pause) {
		key, value := fmt.Sprint("/orders/", order), fmt.Sprint("order ", order)
		ctx, cancel := limited()
		transaction := client.Txn(ctx)
		if bug != "repeats-writes" {
			transaction = transaction.If(clientv3.Compare(clientv3.CreateRevision(key), "=", 0))
		}
		_, err := transaction.Then(clientv3.OpPut(key, value)).Commit()
		cancel()
		switch {
		case err == nil:
			order++
		case bug == "ends-at-error", bug == "ends-at-quota" && errors.Is(err, rpctypes.ErrNoSpace):
			log.Fatal("order: ", err)
		case bug == "stops-at-error":
			select {}
		default:
			return err
		}
	}
}

func main() {
	client, err := connect(endpoints...)
	for ; err != nil; client, err = connect(endpoints...) {
		if bug == "needs-cluster-at-start" {
			log.Fatal("no connection: ", err)
		}
		time.Sleep(pause)
	}
	client.Close()
	go follow()
	go withSession(register)
	go withSession(workUnderLock)
	forever(takeOrders)
}
