package main

import (
	"fmt"
	"math/rand"
	"time"
)

// kind generates the neighbours of one sort.
type kind struct {
	name     string
	generate func(g generator) neighbour
	// scales is true if the members' work grows with the store.
	scales bool
}

// A change of this list, or of the order in which a generator draws, changes the meaning of the seeds.
var kinds = []kind{
	{"txn-ranges", writeWithRanges, true},
	{"stalled-watches", stalledWatches, false},
	{"delete", prefixDelete, true},
	{"slow-follower", slowFollower, false},
	{"big-values", bigValues, false},
	{"compares", rangeCompares, true},
	{"lease-flood", leaseFlood, false},
	{"lists", lists, true},
	{"restarting-follower", restartingFollower, false},
	{"stalled-ranges", stalledRanges, true},
	{"nested-txn", nestedTransactions, true},
	{"old-watchers", oldWatchers, true},
	{"read-txn", readTransactions, true},
	{"big-txn", bigTransactions, false},
	{"small-puts", smallPuts, false},
	{"lease-revoke", leaseRevocation, false},
	{"lease-expiry", leaseExpiry, false},
	{"lease-keys", leaseKeyLists, false},
	{"compaction", compaction, true},
	{"defragment", defragment, true},
	{"hash", hashes, true},
	{"snapshots", snapshots, true},
	{"stalled-snapshots", stalledSnapshots, true},
	{"stalled-keepalives", stalledKeepAlives, false},
	{"many-watchers", manyWatchers, false},
	{"users", userFlood, false},
	{"connections", connectionFlood, false},
	{"stopped-follower", stoppedFollower, false},
	{"cut-follower", cutFollower, false},
	{"slow-readers", slowReaders, true},
	{"slow-writers", slowWriters, false},
	{"gateway-readers", gatewayReaders, true},
	{"parallel-puts", parallelPuts, false},
	{"absent-follower", absentFollower, false},
}

// Two seeds in three have this neighbour besides the others.
var drawnKind = kind{"fields", drawnRequests, true}

const (
	smallSeedBurst = 2500 * time.Millisecond
	largeSeedBurst = 8 * time.Second
)

// generator draws the parameters of a neighbour. All are drawn before the run, so timing cannot change them.
type generator struct {
	random *rand.Rand
	store  store
	// prefix is for the keys that only this neighbour writes.
	prefix string
}

func pick[T any](g generator, choices ...T) T { return choices[g.random.Intn(len(choices))] }

func (g generator) flag() bool { return g.random.Intn(2) == 0 }
func (g generator) role() role { return pick(g, leader, leader, follower, spare) }

// upTo returns the limit itself half of the time, and otherwise a number from a tenth of it upwards.
func (g generator) upTo(limit int) int {
	if g.flag() {
		return limit
	}
	return clamp(limit/10+g.random.Intn(limit-limit/10+1), 1, limit)
}

// clients draws up to `calls` concurrent calls, on one connection, a few, or one each.
func (g generator) clients(calls int) clients {
	calls = g.upTo(calls)
	connections := clamp(pick(g, 1, 8, calls), 1, calls)
	return clients{g.role(), connections, calls / connections}
}

func (g generator) traffic(bytesPerSecond int, valueSizes ...int) traffic {
	size := pick(g, valueSizes...)
	return traffic{g.prefix, clamp(g.upTo(bytesPerSecond)/size, 1, 2000), size}
}

func (g generator) neighbour(k kind, position int) neighbour {
	g.prefix = fmt.Sprintf("neighbour%d/", position)
	n := k.generate(g)
	n.kind = k.name
	return n
}

func isLargeSeed(seed int) bool { return seed%25 == 0 }

// seedPlan generates a store and one to four neighbours. Multiples of 100 have 3,000,000 keys, and the other large
// seeds have 600,000. The remaining seeds take their first neighbour from the kinds in turn.
func seedPlan(seed int) plan {
	g := generator{random: rand.New(rand.NewSource(int64(seed)))}
	p := plan{name: fmt.Sprint("seed ", seed), replay: fmt.Sprint("--seeds ", seed), burst: smallSeedBurst}
	switch {
	case seed%100 == 0:
		p.store = storeOf(3_000_000, 16)
	case isLargeSeed(seed):
		p.store = storeOf(600_000, 16)
	default:
		p.store = pick(g, storeOf(1000, 100), storeOf(10_000, kB), storeOf(10_000, kB), storeOf(20_000, 16),
			storeOf(20_000, 256), storeOf(50_000, 16), storeOf(100_000, 16), storeOf(400, 50*kB), storeOf(20, mB),
			storeOf(128, 200*kB), storeOf(200, 500*kB))
	}
	g.store = p.store
	count := pick(g, 1, 2, 3)
	if p.store.isLarge() {
		count, p.burst = 3, largeSeedBurst
	} else {
		p.add(g.neighbour(kinds[(seed-1)%len(kinds)], 0))
		if p.diskMB = p.neighbours[0].ownDiskMB; p.diskMB > 0 {
			count, p.store = 1, storeOf(1000, 100)
		}
	}
	for _, index := range g.random.Perm(len(kinds)) {
		k := kinds[index]
		isNew := len(p.neighbours) == 0 || p.neighbours[0].kind != k.name
		if isNew && len(p.neighbours) < count && (k.scales || !p.store.isLarge() || len(p.neighbours) == count-1) {
			// Two neighbours would undo each other's faults.
			if n := g.neighbour(k, len(p.neighbours)); n.ownDiskMB == 0 && !(n.disturbsSpare && p.disturbsSpare()) {
				p.add(n)
			}
		}
	}
	if p.diskMB == 0 && g.random.Intn(3) > 0 {
		p.add(g.neighbour(drawnKind, len(p.neighbours)))
	}
	if p.diskMB == 0 && !p.store.isLarge() {
		p.diskMB = pick(g, 0, 0, 0, 0, 400, 1000)
	}
	p.duration = p.burst + neighbourTimeout + 500*time.Millisecond
	roles := []role{leader, follower, spare}
	if p.disturbsSpare() {
		roles = roles[:2]
	}
	p.small = placement{pick(g, roles...), pick(g, roles...), pick(g, roles...), pick(g, roles...)}
	return p
}

// usualPlacement is for the plans that are not generated as a whole.
var usualPlacement = placement{writer: leader, reader: follower, watcher: follower, holder: follower}

// kindPlan generates one neighbour of a kind, on a store that is the same for all kinds.
func kindPlan(index, seed int) plan {
	k := kinds[index]
	p := plan{name: k.name, store: storeOf(20_000, 500), small: usualPlacement, duration: 2 * time.Second}
	p.replay = fmt.Sprintf("--compare --seeds %d --kinds %s", seed, k.name)
	g := generator{random: rand.New(rand.NewSource(int64(seed*len(kinds) + index))), store: p.store}
	p.add(g.neighbour(k, 0))
	return p
}

func (p *plan) add(n neighbour) {
	p.neighbours = append(p.neighbours, n)
	if n.minDuration > p.duration {
		p.duration = n.minDuration
	}
}
