// Package workload has users who send transactions, messages, bundles, envelopes and intents to operators that may
// fail, and who record what they are told.
package workload

import (
	"cmp"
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
	"github.com/ethereum/go-ethereum/rpc"
	"golang.org/x/sync/errgroup"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/gateway"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/caller"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/generator"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/history"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
)

const (
	pollTime = 100 * time.Millisecond
	// mostPollTime is that of our Go client, which doubles its pause while it is refused.
	mostPollTime = 5 * time.Second
)

// callTime bounds one call to an operator, which may be frozen.
func (w *Workload) callTime() time.Duration {
	if w.cfg.Steady {
		return pace.Hung()
	}
	return pace.Of(3 * time.Second)
}

// patience is when a user gives a request up, and sends the next.
func (w *Workload) patience() time.Duration { return max(w.callTime(), pace.Of(30*time.Second)) }

// operator is a user's connections to one.
type operator struct {
	sequencer         *client.Client
	engines, gateways map[uint64]*ethclient.Client
}

// User sends one request at a time. Users who sign for the same chain need different accounts.
type User struct {
	Kind     history.Kind
	Then     []history.Kind  // further kinds, which take turns with Kind
	Account  uint64          // of the development mnemonic
	Own      *devnet.Account // in place of that
	From, To uint64          // chains. Transfers and their like stay on From if To is 0.
	// Pause is the mean time between two requests. It varies, so that requests arrive in all phases of a slot.
	Pause time.Duration
	Count int // of requests; 0: no limit
	// Caller gives it an address and a library. nil: it is on the loopback, and repeats no request.
	Caller *caller.Caller
}

// Config says who sends what, and where.
type Config struct {
	Nodes []history.Node // operators: each request goes to any of them
	Users []User
	Token common.Address // that intents mint
	// Steady says that nothing fails. Users then count their nonces, as an operator's client may be a block behind
	// another operator's word. They give no request up, and those with intents must have a deposit.
	Steady bool
	Poll   time.Duration // between two questions for a bundle's status; 0: 100 ms
	Seed   uint64
	Log    log.Logger
}

// Workload is users at work. It is safe for concurrent use.
type Workload struct {
	cfg       Config
	operators []operator
	generator *generator.Generator
	early     chan struct{}

	mu       sync.Mutex
	requests []*history.Request
}

// connect is over HTTP, so there is nothing to close.
func connect(nodes []history.Node, dial func(url string) *rpc.Client) (all []operator) {
	for _, n := range nodes {
		o := operator{sequencer: client.NewClient(dial(n.Sequencer), client.DefaultPoll), engines: map[uint64]*ethclient.Client{}, gateways: map[uint64]*ethclient.Client{}}
		for chain, url := range n.Engines {
			o.engines[chain], o.gateways[chain] = ethclient.NewClient(dial(url)), ethclient.NewClient(dial(fmt.Sprint(n.Sequencer, gateway.Path, chain)))
		}
		all = append(all, o)
	}
	return all
}

func prepare(ctx context.Context, cfg Config) (w *Workload, senders []*sender, err error) {
	w = &Workload{cfg: cfg, early: make(chan struct{})}
	w.operators = connect(cfg.Nodes, func(url string) *rpc.Client { return must.Get(rpc.DialContext(ctx, url)) })
	for i, u := range cfg.Users {
		s := &sender{User: u, w: w, operators: w.operators, rng: rand.New(rand.NewPCG(cfg.Seed, uint64(i))), nonces: map[uint64]uint64{}}
		if u.Caller != nil {
			s.operators = connect(cfg.Nodes, u.Caller.Dial)
		}
		if u.Own != nil {
			s.account = *u.Own
		} else if s.account, err = devnet.User(u.Account); err != nil {
			return nil, nil, err
		}
		senders = append(senders, s)
	}
	return w, senders, nil
}

func (w *Workload) failed(err error) { w.cfg.Log.Info("Request failed", "err", err) }

// Start sets the users to work, until Stop.
func Start(ctx context.Context, cfg Config) (*Workload, error) {
	w, senders, err := prepare(ctx, cfg)
	if err != nil {
		return nil, err
	}
	var flows []generator.Flow
	for _, s := range senders {
		flows = append(flows, generator.Flow{Send: s.send, Count: s.Count})
	}
	w.generator = generator.Start(ctx, w.failed, flows...)
	return w, nil
}

// Run has each user begin requests for some time, at least one of each kind, and follow them to their ends. A request
// that failed has no confirmation in the history.
func Run(ctx context.Context, cfg Config, d time.Duration) ([]history.Request, error) {
	w, senders, err := prepare(ctx, cfg)
	if err != nil {
		return nil, err
	}
	end := time.Now().Add(d)
	all, ctx := errgroup.WithContext(ctx)
	for _, s := range senders {
		all.Go(func() error {
			for i := 0; i <= len(s.Then) || i != s.Count && time.Now().Before(end); i++ {
				s.begun = false
				if err := s.send(ctx, i); err != nil && (!s.begun || ctx.Err() != nil) {
					return err
				} else if err != nil {
					w.failed(err)
				}
			}
			return nil
		})
	}
	err = all.Wait()
	return w.History(), err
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
	ctx, cancel := context.WithTimeout(ctx, w.patience())
	defer cancel()
	var all sync.WaitGroup
	for _, r := range w.requests {
		open := len(r.Answers) == 0 || r.Answers[len(r.Answers)-1].State == client.Pending
		if open && r.Bundle != (common.Hash{}) && time.Since(r.Sent) < w.patience() {
			all.Go(func() { _ = w.follow(ctx, w.operators, 0, r, func(string) {}) }) // the history shows one that does not end
		}
	}
	all.Wait()
}

// AskAll records what every operator says of every bundle now. Call it after Stop.
func (w *Workload) AskAll(ctx context.Context) {
	var all sync.WaitGroup
	for node := range w.operators {
		all.Go(func() {
			for _, r := range w.requests {
				if r.Bundle == (common.Hash{}) {
					continue
				}
				if _, err := w.ask(ctx, w.operators, node, r); errors.Is(err, context.DeadlineExceeded) {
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

func (w *Workload) refused(r *history.Request) {
	w.mu.Lock()
	defer w.mu.Unlock()
	r.Refused = true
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
func (w *Workload) ask(ctx context.Context, operators []operator, node int, r *history.Request) (*client.BundleStatus, error) {
	ctx, cancel := context.WithTimeout(ctx, w.callTime())
	defer cancel()
	st, err := operators[node].sequencer.BundleStatus(ctx, r.Bundle)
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
func (w *Workload) follow(ctx context.Context, operators []operator, node int, r *history.Request, failed func(reason string)) error {
	usual := cmp.Or(w.cfg.Poll, pollTime)
	for pause := usual; generator.Sleep(ctx, pause); {
		st, err := w.ask(ctx, operators, node, r)
		if client.ErrorCode(err) == client.CodeRate {
			pause = min(2*pause, mostPollTime)
			continue
		}
		pause = usual
		if err != nil {
			node = (node + 1) % len(w.operators)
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
