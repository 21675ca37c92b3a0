package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"time"
)

const usage = `Plays heavy neighbours beside a small writer, reader, watcher and lease holder, on three members.

  Tests/Campaigns/neighbours --seeds 1-200   one to four generated neighbours for each seed
  Tests/Campaigns/neighbours --cases 1-5     fixed cases: 1 a write with 127 large reads, 2 watches that never read,
                                              3 a large delete, 4 a slow follower, 5 a restarting follower
  Tests/Campaigns/neighbours --growth        a member's growth with 10,000 watch streams that never read
  Tests/Campaigns/neighbours --compare       the small writer's p99 beside each kind of neighbour, and etcd's
  Tests/Campaigns/neighbours --kubernetes    the same under the traffic of Kubernetes with 5,000 nodes
  Tests/Campaigns/neighbours --ci            a short slice of the cases and seeds

A run fails on a death, an election, a lost lease, a wrong watch, a stale read, a member that does not catch up, or
different hashes. A seed also fails if a call fails or times out that etcd answers with the same memory and disk: etcd
plays each seed in which a call has failed. The exit status is then 1.

--compare and --kubernetes run both programs. The other modes run Quarterdeck, or the programs that flags name.

`

const defaultMemoryMB = 1024

type options struct {
	seeds, cases                                numbers
	kinds                                       []int
	growth, compare, kubernetes, ci, isListOnly bool
	timeLimit, duration                         time.Duration
	isVerbose, keepsData                        bool
	// engines has the program under test first.
	engines []engine
	// judge is set if seeds run on Quarterdeck.
	judge *engine
	jobs  int
}

// numbers is a flag such as "1-5,8".
type numbers []int

func (list *numbers) String() string { return "" }

func (list *numbers) Set(text string) error {
	const highest = 10_000_000
	for _, part := range strings.Split(text, ",") {
		from, to, isRange := strings.Cut(part, "-")
		if !isRange {
			to = from
		}
		// Text that is not a number counts as 0.
		first, _ := strconv.Atoi(from)
		last, _ := strconv.Atoi(to)
		if first < 1 || last < first || last > highest {
			return fmt.Errorf("expected numbers from 1 to %d, such as 1-5,8", highest)
		}
		for n := first; n <= last; n++ {
			*list = append(*list, n)
		}
	}
	return nil
}

func parseOptions() (o options, err error) {
	flag.Var(&o.seeds, "seeds", "the `seeds` to run; with --compare, the seed of the neighbours (default 1)")
	flag.Var(&o.cases, "cases", "the `numbers` of the fixed cases to run")
	flag.BoolVar(&o.growth, "growth", false, "measure the growth with 10,000 watch streams that never read")
	flag.BoolVar(&o.compare, "compare", false, "compare with etcd beside each kind of neighbour")
	flag.BoolVar(&o.kubernetes, "kubernetes", false, "compare with etcd under the traffic of Kubernetes")
	flag.BoolVar(&o.ci, "ci", false, "run a short slice of the cases and seeds")
	flag.BoolVar(&o.isListOnly, "list", false, "print the neighbours of --seeds without running them")
	flag.DurationVar(&o.timeLimit, "for", 0, "start no further run after this `time`, such as 15m")
	flag.DurationVar(&o.duration, "duration", 0, "play the neighbours for this `time` in place of the plan's own")
	flag.BoolVar(&o.isVerbose, "verbose", false, "print each neighbour's parameters and calls")
	flag.BoolVar(&o.keepsData, "keep", false, "keep the logs and data directories of all runs")
	kindNames := flag.String("kinds", "", "with --compare, only these `kinds`, separated by commas")
	memory := flag.Int("memory", defaultMemoryMB, "each member's ulimit -d in `MiB`; 0 is unlimited")
	ours := flag.String("quarterdeck", "", "the `program` (default $QUARTERDECK_BINARY or .build/release/quarterdeck)")
	etcd := flag.String("etcd", "", "etcd's `program` (default $QUARTERDECK_ETCD, the one in .tools, or from PATH)")
	judge := flag.String("judge", "", "the etcd `program` that judges failed calls (default as for --etcd)")
	flag.IntVar(&o.jobs, "jobs", 1, "play this `number` of seeds side by side; only their quiet parts overlap")
	flag.Usage = func() {
		fmt.Fprint(flag.CommandLine.Output(), usage)
		flag.PrintDefaults()
	}
	flag.Parse()

	comparesEngines := o.compare || o.kubernetes
	switch {
	case flag.NArg() > 0:
		return o, fmt.Errorf("unexpected argument %q", flag.Arg(0))
	case len(o.seeds)+len(o.cases) == 0 && !o.growth && !o.ci && !comparesEngines:
		return o, errors.New("choose a mode, such as --seeds 1-200")
	case o.jobs < 1:
		return o, errors.New("--jobs must be at least 1")
	case o.compare && len(o.seeds) > 1:
		return o, errors.New("--compare takes one seed")
	case *kindNames != "" && !o.compare:
		return o, errors.New("--kinds needs --compare")
	}
	for _, number := range o.cases {
		if number > len(cases) {
			return o, fmt.Errorf("the cases are 1-%d", len(cases))
		}
	}
	if o.kinds, err = findKinds(*kindNames); err != nil || o.isListOnly {
		return o, err
	}
	if comparesEngines || *ours != "" || *etcd == "" {
		path, err := findProgram(*ours, "QUARTERDECK_BINARY", "build it with .ci/build-program")
		if err != nil {
			return o, err
		}
		o.engines = append(o.engines, engine{"quarterdeck", []string{path, "serve"}, *memory})
	}
	if comparesEngines || *etcd != "" {
		path, err := findProgram(*etcd, "QUARTERDECK_ETCD", "name one with --etcd, or let Tests/run --all install it")
		if err != nil {
			return o, err
		}
		o.engines = append(o.engines, engine{"etcd", []string{path}, *memory})
	}
	if (len(o.seeds) > 0 && !o.compare || o.ci) && !o.engines[0].isEtcd() {
		if *judge == "" {
			judge = etcd
		}
		path, err := findProgram(*judge, "QUARTERDECK_ETCD", "name one with --judge, or let Tests/run --all install it")
		if err != nil {
			return o, err
		}
		o.judge = &engine{"etcd", []string{path}, *memory}
	}
	return o, nil
}

func findProgram(path, variable, advice string) (string, error) {
	if path == "" {
		path = os.Getenv(variable)
	}
	found, err := exec.LookPath(path)
	if err != nil {
		return "", fmt.Errorf("the program %q was not found: %s", path, advice)
	}
	return found, nil
}

// findKinds returns the indexes of the named kinds, or of all kinds if names is empty.
func findKinds(names string) (indexes []int, err error) {
	var all []string
	known := map[string]int{}
	for index, k := range kinds {
		all, known[k.name] = append(all, k.name), index
	}
	wanted := all
	if names != "" {
		wanted = strings.Split(names, ",")
	}
	for _, name := range wanted {
		index, found := known[name]
		if !found {
			return nil, fmt.Errorf("%q is not a kind; the kinds are %s", name, strings.Join(all, ", "))
		}
		indexes = append(indexes, index)
	}
	return indexes, nil
}
