package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"time"
)

const (
	// setupTimeout bounds a start with its fill, and the neighbours' preparations.
	setupTimeout = 5 * time.Minute
	// settleTimeout is the time in which a healed cluster must catch up, and then again to pass the other checks.
	settleTimeout = 30 * time.Second
	// neighbourTimeout is a second more than the 7 s after which both engines give up a write.
	neighbourTimeout = 8 * time.Second
)

// plan is everything that one run does. The same plan sends the same requests; their timing is not repeated.
type plan struct {
	name       string
	replay     string // the flags that select this plan
	store      store
	small      placement
	neighbours []neighbour
	duration   time.Duration
	// burst, if set, is the time in which neighbours start calls. Each call then has a timeout, and etcd judges those
	// that fail. The play goes on until the last of them has had its time.
	burst time.Duration
	// diskMB, if set, is the size of each member's disk.
	diskMB int
	// endsEarly makes the duration an upper bound: the play ends when all neighbours are done.
	endsEarly bool
	// maxGrowthBytes and maxSnapshots are further checks if they are set.
	maxGrowthBytes int
	maxSnapshots   *int
}

func (p plan) disturbsSpare() bool {
	for _, n := range p.neighbours {
		if n.disturbsSpare {
			return true
		}
	}
	return false
}

func (p plan) describeDisk() string {
	if p.diskMB == 0 {
		return ""
	}
	return fmt.Sprintf(" on disks of %d MB", p.diskMB)
}

type result struct {
	failures               []failure
	failedCalls            failedCalls
	writer                 latencies
	errors                 int // of the small clients
	firstError             string
	peakBytes, growthBytes int
	snapshots              int // -1 if they were not counted
	actors                 []*actor
	elapsed                time.Duration
	logs                   string
	// ruling is what etcd did with the failed calls, if it was asked.
	ruling string
}

// bench runs plans, one after another.
type bench struct {
	ctx    context.Context
	folder string
	ports  ports
	// reusesStores keeps the data directories of large stores for later runs.
	reusesStores bool
	keepsData    bool
	// processors is shared by the benches that run side by side. A run holds it until its play is quiet.
	processors *sync.Mutex
}

// run plays the plan on a new cluster. It keeps the members' logs if the run fails.
// With suspects, the run is etcd's verdict on these calls.
func (b *bench) run(e engine, p plan, suspects failedCalls) result {
	b.processors.Lock()
	var once sync.Once
	yield := func() { once.Do(b.processors.Unlock) }
	defer yield()
	start := time.Now()
	ctx, cancel := context.WithCancel(b.ctx)
	defer cancel()
	v := &verdict{abort: cancel, suspects: suspects, failedCalls: failedCalls{}}
	v.mayRunOutOfSpace = p.diskMB > 0 && p.neighbours[0].ownDiskMB == 0
	r := result{snapshots: -1, logs: filepath.Join(b.folder, e.name+"-"+strings.ReplaceAll(p.name, " ", "-"))}
	unmount := func() {}
	var c *cluster
	var err error
	if p.diskMB > 0 {
		unmount, err = mountDisks(r.logs, p.diskMB)
	}
	if err == nil {
		c, err = b.setUp(ctx, e, p, r.logs, v)
	}
	if v.check(failedSetup, err) {
		measure(ctx, c, p, v, &r, yield)
	}
	if c != nil {
		c.stop()
	}
	unmount()
	r.failures, r.failedCalls = v.list(), v.failedCalls
	if !b.keepsData {
		os.RemoveAll(filepath.Join(r.logs, "data"))
		if len(r.failures) == 0 && (len(r.failedCalls) == 0 || p.burst == 0) || b.ctx.Err() != nil {
			os.RemoveAll(r.logs)
		}
	}
	r.elapsed = time.Since(start)
	return r
}

// setUp returns a cluster that has the plan's store. The cluster is nil only if nothing was started.
func (b *bench) setUp(ctx context.Context, e engine, p plan, folder string, v *verdict) (*cluster, error) {
	ctx, cancel := context.WithTimeout(ctx, setupTimeout)
	defer cancel()
	if p.store.isLarge() {
		if err := b.provideLargeStore(ctx, e, p.store, folder, v); err != nil {
			return nil, err
		}
	}
	c, err := startCluster(ctx, e, b.ports, folder, p.disturbsSpare(), v)
	if err == nil && !p.store.isLarge() {
		err = fillCluster(ctx, c, p.store, v)
	}
	return c, err
}

func fillCluster(ctx context.Context, c *cluster, s store, v *verdict) error {
	if err := s.fill(ctx, c.roles[leader], 0); err != nil {
		return fmt.Errorf("filling the store: %w", err)
	}
	_, err := catchUp(ctx, c, v)
	return err
}

// provideLargeStore puts filled data directories into the folder. The members restart on them whether they were
// filled for this run or for an earlier one, so a seed behaves the same alone and in a campaign.
func (b *bench) provideLargeStore(ctx context.Context, e engine, s store, folder string, v *verdict) error {
	data := filepath.Join(folder, "data")
	saved := filepath.Join(b.savedStores(), fmt.Sprintf("%s-%d-%d", e.name, s.keys, s.valueBytes))
	if _, err := os.Stat(saved); err == nil {
		return copyFolder(saved, data)
	}
	if e.isEtcd() {
		// etcd keeps up to 100,000 entries in memory, so the large transactions of the fill would kill it.
		e = engine{name: e.name, command: append([]string{e.command[0]}, "--snapshot-count=10")}
	}
	c, err := startCluster(ctx, e, b.ports, folder, false, v)
	if err == nil {
		err = fillCluster(ctx, c, s, v)
	}
	c.stop()
	if err != nil || !b.reusesStores {
		return err
	}
	return copyFolder(data, saved)
}

func (b *bench) savedStores() string { return filepath.Join(b.folder, fmt.Sprint("stores-", b.ports)) }

func copyFolder(from, to string) error {
	if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
		return err
	}
	if output, err := exec.Command("cp", "-a", "--reflink=auto", from, to).CombinedOutput(); err != nil {
		os.RemoveAll(to)
		return fmt.Errorf("copying a store: %s", output)
	}
	return nil
}

// measure runs the small clients from before the neighbours' preparations until the cluster has caught up.
func measure(ctx context.Context, c *cluster, p plan, v *verdict, r *result, yield func()) {
	stopSampling := sampleMemory(c)
	idle := idleMemory(c, v)
	small, err := startSmallClients(ctx, c, p.small, v)
	var from, to time.Time
	if v.check(failedSetup, err) {
		for _, n := range p.neighbours {
			r.actors = append(r.actors, &actor{neighbour: n, cluster: c, verdict: v})
		}
		from, to = play(ctx, p, r.actors, yield)
		if v.suspects == nil {
			checkAtRest(ctx, c, small, idle, v)
		} else {
			small.finishCalls()
		}
	}
	r.peakBytes, r.growthBytes = stopSampling()
	v.abort()
	small.close()
	small.report(r, from, to)
	if p.maxGrowthBytes > 0 && r.growthBytes > p.maxGrowthBytes {
		v.fail(overLimit, "a member grew by more than %d MB", p.maxGrowthBytes/mB)
	}
	if p.maxSnapshots != nil {
		count, err := countSnapshots(c)
		if v.check(failedSetup, err); err == nil {
			r.snapshots = count
		}
		if r.snapshots > *p.maxSnapshots {
			v.fail(overLimit, "the leader sent more than %d snapshots", *p.maxSnapshots)
		}
	}
}

// play prepares the neighbours and then plays them at once. It returns the period in which they played.
// It calls yield when the burst is over and the members have little to do.
func play(run context.Context, p plan, actors []*actor, yield func()) (from, to time.Time) {
	preparing, cancel := context.WithTimeout(run, setupTimeout)
	together(len(actors), func(n int) {
		if actors[n].prepare != nil {
			actors[n].prepare(preparing, actors[n])
		}
	})
	cancel()
	from = time.Now()
	ctx, cancel := context.WithTimeout(run, p.duration)
	defer cancel()
	burst := ctx
	if p.burst > 0 {
		var endBurst func()
		burst, endBurst = context.WithTimeout(ctx, p.burst)
		defer endBurst()
		for _, a := range actors {
			a.burst, a.timeout = burst, neighbourTimeout
		}
	}
	concurrently(
		func() {
			<-burst.Done()
			for _, a := range actors {
				for a.running.Load() > 0 && pause(ctx, pollInterval) {
				}
			}
			if actors[0].cluster.awaitQuiet(ctx) {
				yield()
			}
		},
		func() {
			together(len(actors), func(n int) { actors[n].play(ctx, actors[n]) })
			if p.endsEarly {
				cancel()
			}
		},
		func() {
			<-ctx.Done()
			to = time.Now()
			for _, a := range actors {
				a.disconnect()
			}
		})
	return from, to
}

// checkAtRest heals the cluster and makes the checks that need it at rest.
func checkAtRest(run context.Context, c *cluster, small *smallClients, idle []clientMemory, v *verdict) {
	if v.hasFailed() || !v.check(failedSetup, c.heal()) {
		return
	}
	ctx, cancel := context.WithTimeout(run, settleTimeout)
	defer cancel()
	if _, err := catchUp(ctx, c, v); !v.check(noCatchUp, err) {
		return
	}
	if !checkQuiet(run, c, small, idle, v) {
		return
	}
	ctx, cancel = context.WithTimeout(run, settleTimeout)
	defer cancel()
	// The second barrier follows the small writer's last put and the neighbours' last compaction.
	revision, err := catchUp(ctx, c, v)
	if v.check(noCatchUp, err) && v.check(wrongHash, checkHashes(ctx, c, revision)) {
		// Hashing a large store can cause an election, too.
		_, err = catchUp(ctx, c, v)
		v.check(noCatchUp, err)
	}
}
