// Package chaos runs the shared sequencer beside upstream's, injects the faults of a seed into both, and checks what
// users were told. op-e2e/README.md describes it.
package chaos

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/log"
	"golang.org/x/sync/errgroup"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos/check"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos/cluster"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos/schedule"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/generator"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/history"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/workload"
)

// These bound waits for conditions, and are many times what those take on an idle machine.
const (
	startTime        = 5 * time.Minute
	recoveryTime     = 3 * time.Minute
	syncTime         = 15 * time.Minute // of a new node, with the comparison of its super roots
	deliveryTime     = 45 * time.Second // of messages, after the recovery
	confirmationTime = 8 * time.Second  // that KillConfirmed waits
)

// Config says what one run is made of.
type Config struct {
	Schedule schedule.Schedule
	Programs cluster.Programs
	// Logs is the directory in which the run makes one for its logs and its record. That stays if the run fails.
	Logs string
	Out  io.Writer
	// Overload is from how many runnable threads for each core liveness is not judged. 0: five.
	Overload int
}

type run struct {
	Config
	log           log.Logger
	machine       machine
	ours, control *side

	mu     sync.Mutex // of Out and the record, while faults run
	record check.Record
}

// Run returns an error if the run could not be made. What it has found is in the result.
func Run(ctx context.Context, cfg Config) (*Result, error) {
	began := time.Now()
	r := &run{Config: cfg, machine: machine{limit: cmp.Or(cfg.Overload, overload)}}
	r.Schedule = cfg.Schedule.Slowed(pace.Seconds(1))
	fmt.Fprint(r.Out, r.Schedule.String())
	leftOut := r.leaveOutImpossible()
	if err := os.MkdirAll(cfg.Logs, 0o755); err != nil {
		return nil, err
	}
	logs, err := os.MkdirTemp(cfg.Logs, fmt.Sprintf("seed-%d-", r.Schedule.Seed))
	if err != nil {
		return nil, err
	}
	if err := r.execute(ctx, logs); err != nil {
		return nil, fmt.Errorf("seed %d: %w; the logs are in %s", r.Schedule.Seed, err, logs)
	}
	result := newResult(&r.record, time.Since(began))
	result.LeftOut = leftOut
	if len(result.Violations) == 0 {
		return result, os.RemoveAll(logs)
	}
	result.Logs = logs
	data, err := json.MarshalIndent(r.record, "", " ")
	if err != nil {
		return nil, err
	}
	return result, os.WriteFile(filepath.Join(logs, "record.json"), data, 0o644)
}

func (r *run) leaveOutImpossible() (leftOut []string) {
	r.Schedule.Faults = slices.DeleteFunc(slices.Clone(r.Schedule.Faults), func(f schedule.Fault) bool {
		err := cluster.Unable(f.Kind, r.Programs)
		if err != nil {
			leftOut = append(leftOut, fmt.Sprintf("%v: %v", f, err))
			fmt.Fprintf(r.Out, "  left out on this machine: %v: %v\n", f, err)
		}
		return err != nil
	})
	return leftOut
}

func (r *run) say(format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	fmt.Fprintf(r.Out, "%s  %s\n", time.Now().Format(time.TimeOnly), fmt.Sprintf(format, args...))
}

func (r *run) execute(ctx context.Context, logs string) (err error) {
	data, err := os.MkdirTemp(scratch(), "chaos-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(data)
	file, err := os.Create(filepath.Join(logs, "chaos.log"))
	if err != nil {
		return err
	}
	defer file.Close()
	r.log = log.NewLogger(log.NewTerminalHandlerWithLevel(file, log.LevelInfo, false))
	defer generator.Start(ctx, func(err error) { r.log.Debug("The load is unknown", "err", err) }, r.machine.watch()).Stop()
	start := func(name string, control bool) (*side, error) {
		return startSide(ctx, cluster.Config{
			Schedule: r.Schedule, Programs: r.Programs, Control: control,
			Dir: filepath.Join(data, name), Logs: filepath.Join(logs, name), Log: r.log.New("side", name),
		})
	}
	if r.ours, err = start("ours", false); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.ours.close()) }()
	if r.control, err = start("control", true); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.control.close()) }()
	if err := r.warmUp(ctx); err != nil {
		return err
	}
	if err := r.faults(ctx); err != nil {
		return err
	}
	return r.conclude(ctx)
}

// users of the control send only transactions, as upstream's sequencer takes nothing else. Those come first.
func users() []workload.User {
	a, b := schedule.Chains[0], schedule.Chains[1]
	return []workload.User{
		{Kind: history.Transaction, Account: 0, From: a, Pause: 500 * time.Millisecond},
		{Kind: history.Transaction, Account: 0, From: b, Pause: 500 * time.Millisecond},
		{Kind: history.Message, Account: 1, From: a, To: b, Pause: time.Second},
		{Kind: history.Message, Account: 1, From: b, To: a, Pause: time.Second},
		{Kind: history.Bundle, Account: 2, From: a, To: b, Pause: time.Second},
		{Kind: history.Bundle, Account: 2, From: b, To: a, Pause: time.Second},
		{Kind: history.Reverting, Account: 3, From: a, To: b, Pause: 5 * time.Second},
		{Kind: history.Envelope, Account: 4, From: b, To: a, Pause: 2 * time.Second},
		{Kind: history.Intent, Account: 5, From: a, To: b, Pause: 2 * time.Second},
		{Kind: history.Call, Account: 5, From: b, To: a, Pause: 2 * time.Second},
	}
}

// unserved describes the users of whose requests since some time none was confirmed.
func (r *run) unserved(since time.Time) (out []string) {
	requests := r.ours.users.History()
	for _, u := range users() {
		if u.Kind != history.Reverting && !slices.ContainsFunc(requests, func(req history.Request) bool {
			return req.Kind == u.Kind && req.Chain == u.From && req.Sent.After(since) && req.Confirmation() != nil
		}) {
			out = append(out, fmt.Sprintf("no %s from chain %d is confirmed", u.Kind, u.From))
		}
	}
	return out
}

func (r *run) warmUp(ctx context.Context) error {
	late := func() []string { return slices.Concat(r.ours.late(), r.control.late()) }
	missing := r.machine.await(ctx, startTime, late)
	if len(missing) == 0 {
		if err := errors.Join(
			r.ours.StartBatchers(ctx), r.control.StartBatchers(ctx),
			r.ours.startUsers(ctx, users(), &r.Schedule, r.log.New("side", "ours")),
			r.control.startUsers(ctx, users()[:len(schedule.Chains)], &r.Schedule, r.log.New("side", "control")),
		); err != nil {
			return err
		}
		missing = r.machine.await(ctx, startTime, func() []string { // the first batches cost much processor time
			return slices.Concat(late(), r.unserved(time.Time{}), r.ours.unhealthy(ctx, time.Unix(int64(r.ours.Genesis().L1.Timestamp)+1, 0)))
		})
	}
	if len(missing) > 0 {
		return errors.Join(context.Cause(ctx), fmt.Errorf("before any fault, %s: on a slow machine, raise %s", strings.Join(missing, ", and "), pace.Variable))
	}
	return nil
}

// faults injects the schedule into both sides at once.
func (r *run) faults(ctx context.Context) error {
	r.record = check.Record{Schedule: r.Schedule, Began: time.Now(), Faults: make([]check.Fault, len(r.Schedule.Faults))}
	r.say("both sequencers are on time: the schedule begins")
	all, ctx := errgroup.WithContext(ctx)
	for i, f := range r.Schedule.Faults {
		all.Go(func() error {
			if !generator.Sleep(ctx, f.At) {
				return context.Cause(ctx)
			}
			if f.Kind == schedule.KillConfirmed {
				select {
				case <-r.ours.users.Early():
				case <-time.After(pace.Of(confirmationTime)):
				}
			}
			began := time.Now()
			harm, err := r.inject(ctx, f)
			r.record.Faults[i] = check.Fault{Fault: f, Began: began, Ended: time.Now(), Harm: harm}
			return err
		})
	}
	err := all.Wait()
	r.record.Ended = time.Now()
	return err
}

func (r *run) inject(ctx context.Context, f schedule.Fault) (harm string, _ error) {
	r.say("begins: %v", f)
	if f.Kind == schedule.Reorg {
		return "", r.reorg(ctx, uint64(f.Amount))
	}
	defer r.say("ends:   %v", f)
	if f.Kind.OfChallenge() { // the control shows how the other chains fare without it
		return r.ours.Challenge(ctx, f)
	}
	ctx, cancel := context.WithTimeout(ctx, f.For)
	defer cancel()
	if f.Kind.OfLeader() { // the control has no leaders
		return r.mislead(ctx, f)
	}
	var both errgroup.Group
	both.Go(func() (err error) { harm, err = r.ours.inject(ctx, f); return err })
	both.Go(func() error { _, err := r.control.inject(ctx, f); return err })
	err := both.Wait()
	<-ctx.Done()
	return harm, err
}

// mislead returns check.Fault.Harm, and says how the turns went.
func (r *run) mislead(ctx context.Context, f schedule.Fault) (harm string, _ error) {
	held, err := r.ours.Mislead(ctx, f)
	if held == 0 {
		return "", err
	}
	harm = fmt.Sprintf("it has held up %d calls of other nodes", held)
	r.say("%s; so far, %s", harm, r.ours.turns(context.WithoutCancel(ctx), (f.Nodes[0]+1)%r.Schedule.Operators))
	return harm, err
}

func (r *run) reorg(ctx context.Context, depth uint64) error {
	removed, err := r.ours.Reorg(ctx, depth)
	if err != nil {
		return err
	}
	if len(removed) > 0 {
		reorg := check.Reorg{At: time.Now(), Since: removed[0].Time}
		for _, h := range removed {
			reorg.Removed = append(reorg.Removed, h.Hash())
		}
		r.mu.Lock()
		r.record.Reorgs = append(r.record.Reorgs, reorg)
		r.mu.Unlock()
	}
	_, err = r.control.Reorg(ctx, depth)
	return err
}

// compareRoots records how the super roots up to a time, which is safe, differ from a new node's.
func (r *run) compareRoots(ctx context.Context, safe time.Time) {
	r.say("a new node syncs, to compare super roots")
	var challenged time.Time // the dropped blocks are older
	for _, f := range r.record.Faults {
		if f.Kind.OfChallenge() && f.Began.After(challenged) {
			challenged = f.Began
		}
	}
	ctx, cancel := context.WithTimeout(ctx, pace.Of(syncTime))
	defer cancel()
	err := r.ours.CompareWithNewNode(ctx, func(chain uint64) uint64 {
		if r.Schedule.OutOfWindow(chain) {
			return uint64(challenged.Unix())
		}
		return uint64(safe.Unix())
	})
	if err != nil {
		r.record.Differences = append(r.record.Differences, err.Error())
	}
}

// conclude waits until all works again and is safe, and completes the record.
func (r *run) conclude(ctx context.Context) error {
	rec := &r.record
	rec.Unrecovered = r.machine.await(ctx, recoveryTime, func() []string { return append(r.ours.late(), r.unserved(rec.Ended)...) })
	r.ours.users.Stop()
	r.control.users.Stop()
	r.ours.users.Finish(ctx)
	stopped := time.Now()
	if len(rec.Unrecovered) == 0 {
		r.say("all kinds of requests are served again after %v; waiting until they are safe", time.Since(rec.Ended).Round(time.Second))
		rec.Unrecovered = r.machine.await(ctx, recoveryTime, func() []string { return append(r.ours.late(), r.ours.unhealthy(ctx, stopped)...) })
	} else {
		rec.Unrecovered = append(rec.Unrecovered, r.ours.unhealthy(ctx, time.Time{})...)
	}
	r.ours.users.AskAll(ctx)
	if len(rec.Unrecovered) == 0 {
		if err := r.ours.Settle(ctx); err != nil {
			rec.Unrecovered = []string{err.Error()}
		}
	}
	if len(rec.Unrecovered) == 0 && r.Schedule.HasChallenge() {
		r.compareRoots(ctx, stopped)
	}
	for _, e := range r.ours.Exits() {
		if e.Panic != "" && strings.HasPrefix(e.Process, string(schedule.Node)) {
			rec.Panics = append(rec.Panics, fmt.Sprintf("%s at %s: %s", e.Process, e.At.Format(time.TimeOnly), e.Panic))
		}
	}
	var err error
	r.machine.await(ctx, deliveryTime, func() []string {
		reading, cancel := context.WithTimeout(ctx, pace.Hung())
		defer cancel()
		rec.Read = time.Now()
		rec.Overloaded = r.machine.overloads()
		rec.Control, _ = r.control.seen()
		rec.Ours, rec.Statuses = r.ours.seen()
		rec.Outcome, err = r.ours.Outcome(reading, rec.Ours.Requests)
		if err != nil || slices.ContainsFunc(rec.Violations(), func(v check.Violation) bool { return v.Rule == check.Undelivered }) {
			return []string{"messages"}
		}
		return nil
	})
	if err != nil {
		rec.Outcome = check.Outcome{}
		rec.Unrecovered = append(rec.Unrecovered, "the chains cannot be read: "+err.Error())
	}
	if rec.Ledgers, err = r.ours.ledgers(r.log); err != nil {
		rec.Unrecovered = append(rec.Unrecovered, "the ledgers cannot be read: "+err.Error())
	}
	return context.Cause(ctx)
}
