package failover

import (
	"context"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/history"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/recorder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/workload"
)

// Accounts of the development mnemonic. Nothing else uses them.
const (
	firstSender  = 2 // of bundles; half of them send good ones
	bundleSender = 4
	firstLoad    = firstSender + bundleSender // of plain transfers, one per operator
	maxOperators = 4
)

// startUsers begins to send transfers to each chain through each operator, and bundles to any of them.
func (r *run) startUsers(ctx context.Context) (err error) {
	cfg := workload.Config{Nodes: recorder.Nodes(r.d), Seed: r.cfg.Seed, Log: r.cfg.Log}
	chains := r.d.Chains()
	for i := range uint64(bundleSender) {
		kind := []history.Kind{history.Bundle, history.Reverting}[i/2]
		cfg.Users = append(cfg.Users, workload.User{Kind: kind, Account: firstSender + i, From: chains[i%2], To: chains[1-i%2], Pause: 100 * time.Millisecond})
	}
	for i, node := range cfg.Nodes {
		from := devnet.MustUser(firstLoad + uint64(i))
		for chain, url := range node.Engines {
			r.loads = append(r.loads, devnet.StartLoad([]devnet.LoadTarget{{Chain: chain, RPC: url, From: from}}, r.cfg.Rate, r.cfg.Log))
		}
	}
	r.users, err = workload.Start(ctx, cfg)
	return err
}

// stopUsers may be called twice.
func (r *run) stopUsers() {
	if r.users != nil {
		r.users.Stop()
	}
	for _, l := range r.loads {
		l.Stop()
		for _, chain := range r.d.Chains() {
			r.rep.Transfers += l.Sent(chain)
		}
	}
	r.loads = nil
}

// lastWords asks every operator for the result of each bundle, and counts the results.
func (r *run) lastWords(ctx context.Context) []history.Request {
	asked := time.Now()
	r.users.AskAll(ctx)
	requests := r.users.History()
	for _, req := range requests {
		was := func(state client.State) bool {
			return slices.ContainsFunc(req.Answers, func(a history.Answer) bool { return a.State == state })
		}
		switch n := &r.rep.Bundles; {
		case req.Bundle == common.Hash{}: // no operator has taken it
		case req.Confirmation() != nil:
			n.Executed++
		case was(client.Failed):
			n.Failed++
			if req.Kind == history.Bundle {
				n.GoodFailed++
				r.cfg.Log.Warn("Bundle that was to be executed failed", "bundle", req.Bundle, "answers", req.Answers)
			}
		case was(client.Expired):
			n.Expired++
		case len(req.Answers) == 0 || req.Answers[len(req.Answers)-1].At.Before(asked):
			n.Forgotten++
		default:
			n.Open++
		}
	}
	return requests
}
