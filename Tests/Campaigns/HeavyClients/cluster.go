package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	pb "go.etcd.io/etcd/etcdserver/etcdserverpb"
)

const memberCount = 3

// engine is a server program with the flags that all its members get.
type engine struct {
	name     string
	command  []string
	memoryMB int // 0: unlimited
}

func (e engine) isEtcd() bool { return e.name == "etcd" }

// role names a member independently of who wins the first election.
type role int

const (
	leader role = iota
	follower
	// spare is the only member that neighbours slow down, stop or restart, so the cluster always has a quorum.
	spare
)

func (r role) String() string { return [...]string{"leader", "follower", "spare"}[r] }

// ports is the first of the ports that all clusters of this process use, one cluster after another.
// They stay the same because a filled data directory contains the peer URLs.
type ports int

func (p ports) client(n int) string      { return p.address(n) }
func (p ports) peer(n int) string        { return p.address(memberCount + n) }
func (p ports) behindProxy(n int) string { return p.address(2*memberCount + n) }
func (p ports) address(offset int) string {
	return fmt.Sprintf("127.0.0.1:%d", int(p)+offset)
}

// reservePorts takes a block below the ephemeral ports and those of the tests. The returned listener holds the
// block's last port, which keeps other copies of this program out.
func reservePorts() (ports, net.Listener, error) {
	const blockSize = 3*memberCount + 1
	for block := ports(12000); block < 13000; block += blockSize {
		reservation, err := net.Listen("tcp", block.address(blockSize-1))
		if err != nil {
			continue
		}
		for offset := 0; offset < blockSize-1 && err == nil; offset++ {
			var listener net.Listener
			if listener, err = net.Listen("tcp", block.address(offset)); err == nil {
				listener.Close()
			}
		}
		if err == nil {
			return block, reservation, nil
		}
		reservation.Close()
	}
	return 0, nil, errors.New("no free ports from 12000 to 12999")
}

type cluster struct {
	members []*member
	proxies []*proxy
	// roles and term are those after the first election.
	roles []*member
	term  uint64
}

// startCluster starts the members with their data in folder/data and waits until each of them serves.
// The caller stops the cluster, also after an error.
func startCluster(ctx context.Context, e engine, p ports, folder string, proxied bool, v *verdict) (*cluster, error) {
	// The members' first fdatasync must not wait for the files that were just copied or removed.
	syscall.Sync()
	c := &cluster{}
	for n := 0; n < memberCount; n++ {
		name := fmt.Sprint("n", n)
		c.members = append(c.members, &member{
			name:    name,
			address: p.client(n),
			command: memberCommand(e, p, n, folder, proxied),
			logPath: filepath.Join(folder, name+".log"),
			onDeath: func(cause string) {
				log, _ := os.ReadFile(filepath.Join(folder, name+".log"))
				v.died(fmt.Sprintf("%s (%s)", name, cause), bytes.Contains(bytes.ToLower(log), []byte("no space")))
			},
			control: dialGRPC(p.client(n)),
		})
	}
	if err := os.MkdirAll(filepath.Join(folder, "data"), 0o755); err != nil {
		return c, err
	}
	for n, m := range c.members {
		if proxied {
			proxy, err := startProxy(p.peer(n), p.behindProxy(n), m, c.members)
			if err != nil {
				return c, err
			}
			c.proxies = append(c.proxies, proxy)
		}
	}
	for _, m := range c.members {
		if err := m.start(); err != nil {
			return c, err
		}
	}
	return c, await(ctx, func() error { return c.assignRoles(ctx) })
}

func memberCommand(e engine, p ports, n int, folder string, proxied bool) []string {
	var initial []string
	for other := 0; other < memberCount; other++ {
		initial = append(initial, fmt.Sprintf("n%d=http://%s", other, p.peer(other)))
	}
	listen := p.peer(n)
	if proxied {
		listen = p.behindProxy(n)
	}
	limits := `ulimit -c 0 && ulimit -n "$(ulimit -H -n)"`
	if e.memoryMB > 0 {
		limits += fmt.Sprint(" && ulimit -d ", e.memoryMB*1024)
	}
	return append(append([]string{"sh", "-c", limits + ` && exec "$@"`, "sh"}, e.command...),
		fmt.Sprint("--name=n", n),
		"--data-dir="+filepath.Join(folder, "data", fmt.Sprint("n", n)),
		"--listen-client-urls=http://"+p.client(n),
		"--advertise-client-urls=http://"+p.client(n),
		"--listen-peer-urls=http://"+listen,
		"--initial-advertise-peer-urls=http://"+p.peer(n),
		"--initial-cluster="+strings.Join(initial, ","))
}

// assignRoles succeeds once all members answer a linearizable read and report the same leader.
func (c *cluster) assignRoles(ctx context.Context) error {
	var first *pb.StatusResponse
	var leaders, followers []*member
	for _, m := range c.members {
		status, err := m.status(ctx)
		if err != nil {
			return fmt.Errorf("%s: %w", m.name, err)
		}
		if first == nil {
			first = status
		}
		if status.Leader == 0 || status.Leader != first.Leader || status.RaftTerm != first.RaftTerm {
			return errors.New("the members do not agree on a leader")
		}
		if _, err := pb.NewKVClient(m.control).Range(ctx, &pb.RangeRequest{Key: []byte(barrierKey)}); err != nil {
			return fmt.Errorf("%s: %w", m.name, err)
		}
		if status.Header.MemberId == status.Leader {
			leaders = append(leaders, m)
		} else {
			followers = append(followers, m)
		}
	}
	c.roles, c.term = append(leaders, followers...), first.RaftTerm
	return nil
}

func (c *cluster) hasDisturbedSpare() bool { return len(c.proxies) > 0 }

// awaitQuiet waits until the members together use at most a third of a core. It returns false if the context ends.
func (c *cluster) awaitQuiet(ctx context.Context) bool {
	const interval = 300 * time.Millisecond
	used := func() (sum time.Duration) {
		for _, m := range c.members {
			sum += m.processorTime()
		}
		return sum
	}
	for before := used(); pause(ctx, interval); before = used() {
		if used()-before <= interval/3 {
			return true
		}
	}
	return false
}

// mountDisks gives each member a file system of its own, in memory. The caller unmounts them, also after an error.
func mountDisks(folder string, megabytes int) (unmount func(), err error) {
	var mounted []string
	for n := 0; n < memberCount && err == nil; n++ {
		path := filepath.Join(folder, "data", fmt.Sprint("n", n))
		if err = os.MkdirAll(path, 0o700); err != nil {
			break
		}
		if err = syscall.Mount("tmpfs", path, "tmpfs", 0, fmt.Sprintf("size=%d,mode=700", megabytes*mB)); err != nil {
			err = fmt.Errorf("small disks need root or user namespaces: %w", err)
		} else {
			mounted = append(mounted, path)
		}
	}
	return func() {
		for _, path := range mounted {
			syscall.Unmount(path, syscall.MNT_DETACH)
		}
	}, err
}

// heal undoes everything that neighbours do to the spare follower.
func (c *cluster) heal() error {
	m := c.roles[spare]
	m.link.set(unlimited)
	m.signal(syscall.SIGCONT)
	return m.start()
}

func (c *cluster) stop() {
	together(len(c.members), func(n int) {
		c.members[n].kill()
		c.members[n].control.Close()
	})
	for _, proxy := range c.proxies {
		proxy.stop()
	}
}
