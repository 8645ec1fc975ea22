package chaos

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/log"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos/check"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos/cluster"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos/schedule"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/generator"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/history"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/network"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/recorder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/soak"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/workload"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/overview"
)

const (
	callTime   = 3 * time.Second
	statusPoll = 1500 * time.Millisecond
)

// side is a cluster with its users, and with what is seen of it from outside.
type side struct {
	*cluster.Cluster
	*recorder.Recorder
	nodes      []history.Node // followers too
	sequencers []*client.Client
	users      *workload.Workload
	crowds     map[uint64]*workload.Crowd // by chain
	control    bool
	plan       schedule.Schedule
	watcher    *generator.Generator

	mu       sync.Mutex
	statuses []check.Status
}

func startSide(ctx context.Context, cfg cluster.Config) (*side, error) {
	c, err := cluster.Start(ctx, cfg)
	if err != nil {
		return nil, err
	}
	s := &side{Cluster: c, control: cfg.Control, plan: cfg.Schedule, crowds: map[uint64]*workload.Crowd{}}
	var looks []generator.Flow
	for i, n := range c.Nodes {
		node := history.Node{Sequencer: n.URL(network.SequencerRPC, 0), Engines: map[uint64]string{}}
		for _, chain := range cfg.Schedule.WatchedChains() {
			node.Engines[chain] = n.URL(network.Public, chain)
		}
		sequencer := must.Get(client.Dial(ctx, node.Sequencer))
		s.nodes, s.sequencers = append(s.nodes, node), append(s.sequencers, sequencer)
		if !cfg.Control {
			looks = append(looks, generator.Flow{Every: statusPoll, Send: s.watchStatus(i)})
		}
	}
	s.Recorder = recorder.Start(ctx, recorder.Config{Nodes: s.nodes, Rollups: c.Genesis().Rollup})
	s.watcher = generator.Start(ctx, func(err error) { cfg.Log.Debug("A node does not answer", "err", err) }, looks...)
	return s, nil
}

func (s *side) startUsers(ctx context.Context, users []workload.User, plan *schedule.Schedule, l log.Logger) (err error) {
	const wallet, funder = 6, 7 // accounts
	var crowded []uint64
	for _, f := range plan.Faults {
		if f.Kind.OfRoom() && !slices.Contains(crowded, f.Chain) {
			crowded = append(crowded, f.Chain)
			users = append(users, workload.User{Kind: history.Urgent, Account: wallet, From: f.Chain, Pause: time.Second})
		}
	}
	s.users, err = workload.Start(ctx, workload.Config{
		Nodes: s.nodes[:len(s.Operators())], Users: users, Token: s.Genesis().TestToken, Seed: plan.Seed, Log: l,
	})
	if first := schedule.Chains[0]; plan.Has(schedule.Drain) && !slices.Contains(crowded, first) {
		crowded = append(crowded, first)
	}
	funding, cancel := context.WithTimeout(ctx, pace.Of(startTime))
	defer cancel()
	for _, chain := range crowded {
		if err == nil {
			s.crowds[chain], err = s.users.NewCrowd(funding, chain, funder)
		}
	}
	return err
}

// inject is the cluster's Inject, with a crowd where room has to be scarce or a stop has to drain. It returns check.Fault.Harm.
func (s *side) inject(ctx context.Context, f schedule.Fault) (harm string, _ error) {
	switch {
	case (f.Kind == schedule.Flood || f.Kind == schedule.HangUp) && s.control: // it has no port for users
		return "", nil
	case f.Kind.OfOwner() && s.control: // it shows how the other chains fare without the owner
		return "", nil
	case f.Kind.OfOwner():
		return s.Overrule(ctx, f)
	case f.Kind == schedule.HangUp:
		node := s.Nodes[f.Nodes[0]]
		requests, err := soak.PublicRequests(node)
		if err != nil {
			return "", err
		}
		return s.HangUp(ctx, node, requests)
	case f.Kind == schedule.Flood:
		return s.Nodes[f.Nodes[0]].Flood(ctx)
	case f.Kind == schedule.Drain && !s.control:
		answers := s.crowds[schedule.Chains[0]].AwaitReceipts(context.WithoutCancel(ctx), f.Nodes[0])
		err := s.Inject(ctx, f)
		return answers(), err
	case f.Kind.OfRoom():
		defer s.crowds[f.Chain].Press(ctx, f.Kind == schedule.Overload, !s.control).Stop()
	}
	return "", s.Inject(ctx, f)
}

func (s *side) close() error {
	if s.users != nil {
		s.users.Stop()
	}
	s.watcher.Stop()
	s.Stop()
	return s.Close()
}

// status does what the command does.
func (s *side) status(ctx context.Context, node int) (*overview.Overview, error) {
	ctx, cancel := context.WithTimeout(ctx, pace.Of(callTime))
	defer cancel()
	taker := overview.Taker{
		Sequencer: s.sequencers[node], Node: overview.NewRPC(s.Nodes[node].URL(network.NodeRPC, 0), pace.Of(callTime)),
		Limits: overview.Limits{Lag: pace.Of(10 * time.Second), SafeLag: pace.Of(check.SafeLag)}, Now: time.Now,
	}
	return taker.Take(ctx)
}

func (s *side) watchStatus(node int) func(context.Context, int) error {
	return func(ctx context.Context, _ int) error {
		o, err := s.status(ctx, node)
		st := check.Status{At: time.Now(), Node: node, Silent: err != nil}
		if err == nil {
			for _, t := range o.Troubles {
				st.Troubles = append(st.Troubles, check.Trouble{Kind: t.Kind, What: t.What})
			}
			for _, p := range o.Problems {
				st.Problems = append(st.Problems, p.Text)
			}
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		s.statuses = append(s.statuses, st)
		return err
	}
}

// turns describes how many turns each operator has led and passed, as one node has counted them.
func (s *side) turns(ctx context.Context, node int) string {
	o, err := s.status(ctx, node)
	if err != nil || o.Agreement == nil {
		return "the turns are unknown"
	}
	var all []string
	for _, op := range o.Agreement.Operators {
		all = append(all, fmt.Sprintf("%s led %d and passed %d", op.Name, op.Led, op.Passed))
	}
	return strings.Join(all, ", ")
}

// late describes each chain whose head at some node is not of the present.
func (s *side) late() []string { return s.Late(pace.Of(check.Punctual + time.Second)) }

// unhealthy describes each node's problems, and its chains that are not safe up to some time.
func (s *side) unhealthy(ctx context.Context, safe time.Time) (out []string) {
	for node := range s.nodes {
		o, err := s.status(ctx, node)
		if err != nil {
			out = append(out, fmt.Sprintf("node %d does not answer: %v", node, err))
			continue
		}
		for _, p := range o.Problems {
			if !s.reportsOwner(p.Text) && !s.reportsWindow(p.Text) {
				out = append(out, fmt.Sprintf("the status of node %d says: %s", node, p.Text))
			}
		}
		for _, c := range o.Chains {
			behind := c.CrossSafe == nil || int64(c.CrossSafe.Timestamp) < safe.Unix()
			if behind && !s.plan.OutOfWindow(c.ChainID) {
				out = append(out, fmt.Sprintf("chain %d at node %d is not safe up to %s", c.ChainID, node, safe.Format(time.TimeOnly)))
			}
		}
	}
	return out
}

// reportsOwner says whether a problem is the report of what the schedule's owner has replaced, which stays for an hour.
func (s *side) reportsOwner(problem string) bool {
	return s.plan.Overruled(schedule.Bystander) && strings.Contains(problem, fmt.Sprintf("chain %d: L1 contradicts", schedule.Bystander))
}

// reportsWindow says whether a problem is of a chain that the schedule takes out of its sequencing window.
func (s *side) reportsWindow(problem string) bool {
	return s.plan.OutOfWindow(schedule.AltDA) && strings.Contains(problem, fmt.Sprint("chain ", schedule.AltDA))
}

func (s *side) seen() (check.Side, []check.Status) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return check.Side{Requests: s.users.History(), Heads: s.Heads()}, slices.Clone(s.statuses)
}

// ledgers ends all processes, and reads what they have written.
func (s *side) ledgers(l log.Logger) (all [][]check.Slot, _ error) {
	s.Halt()
	for _, n := range s.Nodes {
		slots, err := recorder.Ledger(filepath.Join(n.SequencerDir(), "ledger"), l)
		if err != nil {
			return nil, err
		}
		all = append(all, slots)
	}
	return all, nil
}
