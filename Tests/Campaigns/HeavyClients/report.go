package main

import (
	"fmt"
	"os"
	"sort"
	"strings"
	"sync"
	"time"
)

// reporter runs plans, prints their results, and counts them for the summary.
type reporter struct {
	bench   *bench
	options options
	start   time.Time

	mutex                         sync.Mutex
	runs, failed, skipped, errors int
	judged                        int
	faults                        map[fault]int
	mostKeys, peakBytes           int
	worstP99                      time.Duration
	worstPlan                     string
}

// mayStart is false after an interrupt, and when the time of --for is over.
func (r *reporter) mayStart() bool {
	isLate := r.options.timeLimit > 0 && time.Since(r.start) > r.options.timeLimit
	if r.bench.ctx.Err() != nil || isLate {
		r.mutex.Lock()
		defer r.mutex.Unlock()
		r.skipped++
		return false
	}
	return true
}

// run returns false if it was interrupted. Failures of etcd do not count when it is only there for comparison.
func (r *reporter) run(b *bench, e engine, p plan) (result, bool) {
	if r.options.duration > 0 && p.burst > 0 {
		p.burst, p.duration = r.options.duration, r.options.duration+p.duration-p.burst
	} else if r.options.duration > 0 {
		p.duration = r.options.duration
	}
	outcome := b.run(e, p, nil)
	if p.burst > 0 && !e.isEtcd() && len(outcome.failures) == 0 && len(outcome.failedCalls) > 0 {
		etcd := b.run(*r.options.judge, p, outcome.failedCalls)
		outcome.ruling = fmt.Sprintf("%s (%.1f s)", ruling(&outcome, etcd), etcd.elapsed.Seconds())
		if len(outcome.failures) == 0 && !b.keepsData {
			os.RemoveAll(outcome.logs)
			os.RemoveAll(etcd.logs)
		}
	}
	if r.bench.ctx.Err() != nil {
		return outcome, false
	}
	if e.name != r.options.engines[0].name {
		return outcome, true
	}
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.runs++
	if outcome.ruling != "" {
		r.judged++
	}
	r.errors += outcome.errors
	if len(outcome.failures) > 0 {
		r.failed++
		r.faults[outcome.failures[0].fault]++
	}
	if p.store.keys > r.mostKeys {
		r.mostKeys = p.store.keys
	}
	if outcome.peakBytes > r.peakBytes {
		r.peakBytes = outcome.peakBytes
	}
	if outcome.writer.p99 > r.worstP99 {
		r.worstP99, r.worstPlan = outcome.writer.p99, p.name
	}
	return outcome, true
}

// printLines runs the plan on each engine and prints a line for each run.
func (r *reporter) printLines(b *bench, p plan) {
	if !r.mayStart() {
		return
	}
	var names []string
	for _, n := range p.neighbours {
		names = append(names, n.kind)
	}
	for _, e := range r.options.engines {
		outcome, isComplete := r.run(b, e, p)
		if !isComplete {
			return
		}
		state := "ok"
		if len(outcome.failures) > 0 {
			state = "FAIL"
		}
		line := fmt.Sprintf("%-8s %-4s %s %4.1f s  %v%s  %s  writer p50/p99/max %s ms, %d errors, peak %d MB (+%d)",
			p.name, state, e.name, outcome.elapsed.Seconds(), p.store, p.describeDisk(), strings.Join(names, "+"),
			outcome.writer, outcome.errors, outcome.peakBytes/mB, outcome.growthBytes/mB)
		if outcome.snapshots >= 0 {
			line += fmt.Sprintf(", %d snapshots", outcome.snapshots)
		}
		fmt.Print(line + "\n" + r.details(e, p, outcome))
	}
}

func (l latencies) String() string {
	return fmt.Sprintf("%.1f/%.1f/%.0f", milliseconds(l.p50), milliseconds(l.p99), milliseconds(l.max))
}

// details describes the neighbours of a run that failed, or of any run with --verbose.
func (r *reporter) details(e engine, p plan, outcome result) string {
	var lines []string
	if outcome.errors > 0 {
		lines = append(lines, "first error of a small client: "+outcome.firstError)
	}
	if outcome.ruling != "" {
		lines = append(lines, fmt.Sprintf("%s: %v", outcome.ruling, outcome.failedCalls))
	}
	if len(outcome.failures) > 0 || r.options.isVerbose {
		for _, a := range outcome.actors {
			lines = append(lines, a.summary())
		}
		lines = append(lines, fmt.Sprintf("writer at the %v, reader at the %v, watcher at the %v, lease at the %v",
			p.small.writer, p.small.reader, p.small.watcher, p.small.holder))
	}
	if len(outcome.failures) > 0 {
		replay := fmt.Sprintf("Tests/Campaigns/neighbours %s --%s %s", p.replay, e.name, e.command[0])
		if outcome.ruling != "" {
			replay += " --judge " + r.options.judge.command[0]
		}
		if r.options.duration > 0 {
			replay += fmt.Sprint(" --duration ", r.options.duration)
		}
		if e.memoryMB != defaultMemoryMB {
			replay += fmt.Sprint(" --memory ", e.memoryMB)
		}
		lines = append(lines, describe(outcome.failures), "replay: "+replay, "logs: "+outcome.logs)
	}
	text := ""
	for _, line := range lines {
		text += "    " + line + "\n"
	}
	return text
}

// printComparison runs each plan on Quarterdeck and then on etcd, and prints a Markdown table.
func (r *reporter) printComparison(plans []plan, targetRatio float64) {
	fmt.Println("| neighbour | writer's p99, ms | etcd's | ratio | peak MB | etcd's | notes |")
	fmt.Println("|---|--:|--:|--:|--:|--:|---|")
	details, met, compared := "", 0, 0
	for _, p := range plans {
		if !r.mayStart() {
			continue
		}
		var outcomes []result
		var notes []string
		for _, e := range r.options.engines {
			outcome, isComplete := r.run(r.bench, e, p)
			if !isComplete {
				return
			}
			outcomes = append(outcomes, outcome)
			if len(outcome.failures) > 0 {
				notes = append(notes, fmt.Sprintf("%s: %s", e.name, outcome.failures[0].fault))
			} else if outcome.errors > 0 {
				notes = append(notes, fmt.Sprintf("%s: %d errors", e.name, outcome.errors))
			}
			if text := r.details(e, p, outcome); text != "" {
				details += fmt.Sprintf("%s, %s: writer p50/p99/max %v ms\n%s", p.name, e.name, outcome.writer, text)
			}
		}
		ours, etcd, ratio := outcomes[0], outcomes[1], "-"
		if len(ours.failures)+len(etcd.failures) == 0 {
			quotient := float64(ours.writer.p99) / float64(etcd.writer.p99)
			ratio = fmt.Sprintf("%.2f", quotient)
			if compared++; quotient <= targetRatio {
				met++
			}
		}
		fmt.Printf("| %s | %s | %s | %s | %d | %d | %s |\n", p.name, p99Cell(ours), p99Cell(etcd), ratio,
			ours.peakBytes/mB, etcd.peakBytes/mB, strings.Join(notes, "; "))
	}
	fmt.Printf("\n%s%d of %d ratios meet the target of %.2f\n", details, met, compared, targetRatio)
}

// p99Cell has no figure for a run that failed, because the failure cut it short.
func p99Cell(outcome result) string {
	if len(outcome.failures) > 0 {
		return "-"
	}
	return fmt.Sprintf("%.1f", milliseconds(outcome.writer.p99))
}

func (r *reporter) printSummary() {
	var faults []string
	for f, count := range r.faults {
		faults = append(faults, fmt.Sprintf(", %s: %d", f, count))
	}
	sort.Strings(faults)
	fmt.Printf("%s: %d runs in %v with up to %d keys, %d failed%s\n", r.options.engines[0].name, r.runs,
		time.Since(r.start).Round(time.Second), r.mostKeys, r.failed, strings.Join(faults, ""))
	fmt.Printf("highest p99 %.1f ms (%s), %d errors of small clients, highest peak %d MB\n",
		milliseconds(r.worstP99), r.worstPlan, r.errors, r.peakBytes/mB)
	if r.options.judge != nil {
		fmt.Printf("etcd judged %d runs\n", r.judged)
	}
	if r.skipped > 0 {
		fmt.Printf("%d runs were not started\n", r.skipped)
	}
}
