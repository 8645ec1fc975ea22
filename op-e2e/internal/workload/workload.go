// Package workload has users who send transactions, messages, bundles, envelopes and intents to operators that may
// fail, and who record what they are told.
package workload

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/ethclient"
	"github.com/ethereum/go-ethereum/log"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/generator"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/history"
)

const (
	callTime = 3 * time.Second  // of one call to an operator, which may be frozen
	patience = 30 * time.Second // after which a user gives a request up, and sends the next
	pollTime = 100 * time.Millisecond
)

// Operator is where users reach one operator.
type Operator struct {
	Sequencer *client.Client
	Engines   map[uint64]*ethclient.Client
}

// User sends one kind of request, one at a time. Users who sign for the same chain need different accounts.
type User struct {
	Kind     history.Kind
	Account  uint64 // of the development mnemonic
	From, To uint64 // chains
	// Pause is the mean time between two requests. It varies, so that requests arrive in all phases of a slot.
	Pause time.Duration
}

// Config says who sends what, and where.
type Config struct {
	Operators []Operator
	Users     []User
	Token     common.Address // that intents mint
	Seed      uint64
	Log       log.Logger
}

// Workload is users at work. It is safe for concurrent use.
type Workload struct {
	cfg       Config
	generator *generator.Generator
	early     chan struct{}

	mu       sync.Mutex
	requests []*history.Request
}

// Start sets the users to work, until Stop.
func Start(ctx context.Context, cfg Config) (*Workload, error) {
	w := &Workload{cfg: cfg, early: make(chan struct{})}
	var flows []generator.Flow
	for i, u := range cfg.Users {
		account, err := devnet.User(u.Account)
		if err != nil {
			return nil, err
		}
		s := &sender{User: u, w: w, account: account, rng: rand.New(rand.NewPCG(cfg.Seed, uint64(i)))}
		flows = append(flows, generator.Flow{Send: s.send})
	}
	w.generator = generator.Start(ctx, func(err error) { cfg.Log.Info("Request failed", "err", err) }, flows...)
	return w, nil
}

// Stop returns when nothing is sent any more.
func (w *Workload) Stop() { w.generator.Stop() }

// Early yields to a receiver that waits just when a user learns of a bundle that is executed, and in no block yet.
func (w *Workload) Early() <-chan struct{} { return w.early }

// History is all requests so far.
func (w *Workload) History() []history.Request {
	w.mu.Lock()
	defer w.mu.Unlock()
	out := make([]history.Request, len(w.requests))
	for i, r := range w.requests {
		out[i] = *r
		out[i].Answers = slices.Clone(r.Answers)
	}
	return out
}

// Finish follows each user's last bundle to its end. Call it after Stop.
func (w *Workload) Finish(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	var all sync.WaitGroup
	for _, r := range w.requests {
		open := len(r.Answers) == 0 || r.Answers[len(r.Answers)-1].State == client.Pending
		if open && r.Bundle != (common.Hash{}) && time.Since(r.Sent) < patience {
			all.Go(func() { _ = w.follow(ctx, 0, r, func(string) {}) }) // the history shows one that does not end
		}
	}
	all.Wait()
}

// AskAll records what every operator says of every bundle now. Call it after Stop.
func (w *Workload) AskAll(ctx context.Context) {
	var all sync.WaitGroup
	for node := range w.cfg.Operators {
		all.Go(func() {
			for _, r := range w.requests {
				if r.Bundle == (common.Hash{}) {
					continue
				}
				if _, err := w.ask(ctx, node, r); errors.Is(err, context.DeadlineExceeded) {
					return
				}
			}
		})
	}
	all.Wait()
}

// begin records a request before it leaves.
func (w *Workload) begin(r *history.Request) {
	w.mu.Lock()
	defer w.mu.Unlock()
	r.Sent = time.Now()
	w.requests = append(w.requests, r)
}

func (w *Workload) accepted(r *history.Request, bundle common.Hash) {
	w.mu.Lock()
	defer w.mu.Unlock()
	r.Bundle = bundle
}

func (w *Workload) told(r *history.Request, a history.Answer) {
	w.mu.Lock()
	defer w.mu.Unlock()
	a.At = time.Now()
	if n := len(r.Answers); n > 0 && a.State == client.Pending && r.Answers[n-1].State == client.Pending {
		r.Answers = r.Answers[:n-1]
	}
	r.Answers = append(r.Answers, a)
}

// ask records what an operator says of a bundle.
func (w *Workload) ask(ctx context.Context, node int, r *history.Request) (*client.BundleStatus, error) {
	ctx, cancel := context.WithTimeout(ctx, callTime)
	defer cancel()
	st, err := w.cfg.Operators[node].Sequencer.BundleStatus(ctx, r.Bundle)
	if err != nil {
		return nil, fmt.Errorf("operator %d: %w", node, err)
	}
	a := history.Answer{Node: node, State: st.State, Final: st.Final != nil && *st.Final, Expiry: uint64(st.ExpirySlot)}
	if st.Failure != nil {
		a.Reason = st.Failure.Reason
	}
	if a.Confirms() {
		for _, it := range st.Items {
			a.Places = append(a.Places, history.Place{Tx: history.Tx{Chain: uint64(it.ChainID), Hash: it.TxHash}, Block: uint64(it.BlockNumber)})
		}
	}
	w.told(r, a)
	return st, nil
}

// follow asks for a bundle until it is no longer pending. It turns to the next operator when one fails.
func (w *Workload) follow(ctx context.Context, node int, r *history.Request, failed func(reason string)) error {
	for generator.Sleep(ctx, pollTime) {
		st, err := w.ask(ctx, node, r)
		if err != nil {
			node = (node + 1) % len(w.cfg.Operators)
			continue
		}
		if st.State == client.Executed && st.Latest != nil && !*st.Latest {
			select {
			case w.early <- struct{}{}:
			default:
			}
		}
		if st.Failure != nil {
			failed(st.Failure.Reason)
		}
		if st.State != client.Pending {
			return nil
		}
	}
	return fmt.Errorf("bundle %s has not ended", r.Bundle)
}
