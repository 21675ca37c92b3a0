package main

import (
	"errors"
	"fmt"
	"strings"
	"sync"
)

// fault is a reason for a run to fail.
type fault string

const (
	death        fault = "death"
	election     fault = "election"
	lostLease    fault = "lost lease"
	wrongWatch   fault = "wrong watch"
	stalledWatch fault = "stalled watch"
	heldMemory   fault = "memory not freed"
	staleRead    fault = "stale read"
	noCatchUp    fault = "no catch-up"
	wrongHash    fault = "different hashes"
	overLimit    fault = "over the limit"
	failedSetup  fault = "failed setup"
	failedCall   fault = "failed call that etcd answers"
	notJudged    fault = "not judged"
)

type failure struct {
	fault   fault
	details string
}

// verdict collects the failures of one run. The first one ends the run.
type verdict struct {
	abort func()
	// suspects is set when etcd judges these calls. Its run ends when it has failed them all, or at a death.
	suspects failedCalls
	// mayRunOutOfSpace lets etcd judge a death, too.
	mayRunOutOfSpace bool

	mutex       sync.Mutex
	failures    []failure
	failedCalls failedCalls
	isOver      bool
}

// failCall records a call that failed or timed out.
func (v *verdict) failCall(class string, err error) {
	v.mutex.Lock()
	defer v.mutex.Unlock()
	if v.isOver {
		return
	}
	if earlier := v.failedCalls[class]; earlier.count > 0 {
		err = earlier.first
	}
	v.failedCalls[class] = tally{err, v.failedCalls[class].count + 1}
	if class == outOfSpace || v.suspects != nil && len(v.suspects.without(v.failedCalls)) == 0 {
		v.end()
	}
}

func (v *verdict) end() {
	v.isOver = true
	v.abort()
}

// died reports a member's exit.
func (v *verdict) died(details string, hasFullDisk bool) {
	if v.mayRunOutOfSpace && hasFullDisk && v.suspects == nil {
		v.failCall(outOfSpace, errors.New(details))
	} else {
		v.fail(death, "%s", details)
	}
}

// fail records every death, and the first failure of each other fault.
func (v *verdict) fail(f fault, format string, arguments ...any) {
	v.mutex.Lock()
	defer v.mutex.Unlock()
	// The judge plays on after an election or a lost lease: only its calls count.
	if v.suspects != nil && f != death && f != failedSetup {
		return
	}
	for _, earlier := range v.failures {
		if earlier.fault == f && f != death {
			return
		}
	}
	v.failures = append(v.failures, failure{f, fmt.Sprintf(format, arguments...)})
	v.end()
}

func (v *verdict) list() []failure {
	v.mutex.Lock()
	defer v.mutex.Unlock()
	return append([]failure(nil), v.failures...)
}

func (v *verdict) hasFailed() bool {
	v.mutex.Lock()
	defer v.mutex.Unlock()
	return v.isOver
}

// check records err, unless it is only the consequence of an earlier failure. It returns whether the run continues.
func (v *verdict) check(f fault, err error) bool {
	if err != nil && !v.hasFailed() {
		v.fail(f, "%v", err)
	}
	return !v.hasFailed()
}

func describe(failures []failure) string {
	var texts []string
	for _, f := range failures {
		texts = append(texts, fmt.Sprintf("%s: %s", f.fault, f.details))
	}
	return strings.Join(texts, "; ")
}
