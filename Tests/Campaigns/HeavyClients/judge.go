package main

// etcd is the judge. A call that fails here is a fault if etcd answers it in the same plan, with the same memory and
// disk. etcd plays a plan only if a call has failed, and only until it has failed the same calls.

import (
	"errors"
	"fmt"
	"sort"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// callError is the failure of a neighbour's call.
type callError struct {
	// label tells the requests of one neighbour apart.
	label string
	cause error
}

func (e callError) Error() string { return fmt.Sprintf("%s: %v", e.label, e.cause) }
func (e callError) Unwrap() error { return e.cause }

// isAnswer is true for an error that reports the state of the store, such as a compacted revision. That state depends
// on timing, so two runs do not agree on these errors.
func isAnswer(err error) bool {
	var call callError
	if errors.As(err, &call) {
		err = call.cause
	}
	switch status.Code(err) {
	case codes.NotFound, codes.AlreadyExists, codes.FailedPrecondition, codes.OutOfRange:
		return true
	}
	return strings.HasSuffix(err.Error(), "etcdserver: key not found")
}

// stallLimit is how long a request may stand still while others wait for its memory: see docs/reference/serve.md.
// etcd has no such limit. A member counts it in sixteenths, and the first one may be short.
const stallLimit = 5 * time.Second * 15 / 16

// isResetForStall is true if a member has refused a request that was unfinished for at least that long.
func isResetForStall(err error, age time.Duration) bool {
	// Go's transport keeps the stream's error only as text.
	return err != nil && age >= stallLimit && strings.Contains(err.Error(), "REFUSED_STREAM")
}

// failedCalls has the failures of each class of calls. A class is one request of one client.
type failedCalls map[string]tally

type tally struct {
	first error
	count int
}

// outOfSpace is the class of a death on a small disk. The data of a plan may not fit on it.
const outOfSpace = "a member on a small disk"

// without leaves out the classes in which etcd fails about as often. Timing differs between two runs, so a quarter of
// our failures is enough, or ten.
func (f failedCalls) without(etcd failedCalls) failedCalls {
	rest := failedCalls{}
	for class, ours := range f {
		if etcd[class].count < clamp(ours.count/4, 1, 10) {
			rest[class] = ours
		}
	}
	return rest
}

func (f failedCalls) String() string {
	var texts []string
	for class, t := range f {
		texts = append(texts, fmt.Sprintf("%s (%d x %.200v)", class, t.count, t.first))
	}
	sort.Strings(texts)
	return strings.Join(texts, ", ")
}

// ruling adds etcd's verdict on the failed calls to the result. It returns a remark for the report.
func ruling(ours *result, etcd result) string {
	for _, f := range etcd.failures {
		if f.fault == death {
			return "etcd dies"
		}
	}
	for _, f := range etcd.failures {
		if f.fault == failedSetup {
			ours.failures = append(ours.failures, failure{notJudged, fmt.Sprintf("etcd's setup: %s", f.details)})
			return "not judged"
		}
	}
	answered := ours.failedCalls.without(etcd.failedCalls)
	if len(answered) == 0 {
		return "etcd fails the same calls"
	}
	f := failedCall
	if answered[outOfSpace].count > 0 {
		f = death
	}
	ours.failures = append(ours.failures, failure{f, answered.String()})
	return "etcd answers"
}
