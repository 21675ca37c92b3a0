// The benchmark behind Tests/Campaigns/neighbours.
//
// A plan is a store and some neighbours. generate.go draws plans from seeds; cases.go and kubernetes.go have fixed
// ones. run.go plays a plan on a new cluster beside the clients of small.go, and then makes the checks of checks.go.
// judge.go lets etcd decide about the calls that failed.
// To add a kind of neighbour, write its generator and list it in generate.go.
package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"go.etcd.io/etcd/clientv3"
	"google.golang.org/grpc/grpclog"
)

// The slice for .ci/release. Seed 4 shows a known limit: see docs/internals/campaigns.md.
var (
	ciCases = numbers{1, 2, 3, 5}
	ciSeeds = numbers{1, 2, 3, 5, 6, 7, 8, 9, 10, 11, 12, 39}
)

// The targets for the small writer's p99, as a share of etcd's.
const (
	neighbourTarget  = 0.5
	kubernetesTarget = 0.25
)

func main() {
	o, err := parseOptions()
	status := 0
	if err == nil && o.isListOnly {
		listSeeds(o.seeds)
	} else if err == nil {
		status, err = runModes(o)
	}
	if err != nil {
		fmt.Fprintf(os.Stderr, "neighbours: %v (see --help)\n", err)
		status = 2
	}
	os.Exit(status)
}

func listSeeds(seeds numbers) {
	for _, seed := range seeds {
		p := seedPlan(seed)
		fmt.Printf("%s: %v for %v%s\n", p.name, p.store, p.duration, p.describeDisk())
		for _, n := range p.neighbours {
			fmt.Printf("    %s: %s\n", n.kind, n.details)
		}
	}
}

// runModes returns the exit status.
func runModes(o options) (int, error) {
	// The small clients share this process with the neighbours. Spare threads and rare garbage collections keep them
	// from waiting in Go's scheduler.
	runtime.GOMAXPROCS(runtime.NumCPU() + 2)
	debug.SetGCPercent(400)
	debug.SetMemoryLimit(2 << 30)
	clientv3.SetLogger(grpclog.NewLoggerV2(io.Discard, io.Discard, io.Discard))

	folder, err := os.MkdirTemp("", "neighbours-")
	if err != nil {
		return 0, err
	}
	// The folder stays if it has logs.
	defer os.Remove(folder)
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	largeSeeds := 0
	for _, seed := range o.seeds {
		if isLargeSeed(seed) {
			largeSeeds++
		}
	}
	var benches []*bench
	var processors sync.Mutex
	for len(benches) < o.jobs {
		ports, reservation, err := reservePorts()
		if err != nil {
			return 0, err
		}
		defer reservation.Close()
		b := &bench{ctx: ctx, folder: folder, ports: ports, keepsData: o.keepsData, processors: &processors}
		b.reusesStores = largeSeeds > o.jobs
		defer os.RemoveAll(b.savedStores())
		benches = append(benches, b)
	}
	b := benches[0]

	if o.ci {
		o.cases, o.seeds = ciCases, ciSeeds
	}
	r := &reporter{bench: b, options: o, start: time.Now(), faults: map[fault]int{}}
	for _, number := range o.cases {
		r.printLines(b, casePlan(number))
	}
	if o.growth {
		r.printLines(b, growthPlan())
	}
	if o.compare {
		seed := append(o.seeds, 1)[0]
		var plans []plan
		for _, index := range o.kinds {
			plans = append(plans, kindPlan(index, seed))
		}
		r.printComparison(plans, neighbourTarget)
	} else {
		var next atomic.Int64
		together(len(benches), func(job int) {
			for n := int(next.Add(1)) - 1; n < len(o.seeds); n = int(next.Add(1)) - 1 {
				if r.mayStart() {
					r.printLines(benches[job], seedPlan(o.seeds[n]))
				}
			}
		})
	}
	if o.kubernetes {
		r.printComparison([]plan{kubernetesPlan()}, kubernetesTarget)
	}
	r.printSummary()
	if o.keepsData {
		fmt.Println("logs and data:", folder)
	}
	if ctx.Err() != nil {
		return 130, nil
	}
	if r.failed > 0 {
		return 1, nil
	}
	return 0, nil
}
