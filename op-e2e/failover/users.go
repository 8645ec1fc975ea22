package failover

import (
	"context"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/ethclient"
	"github.com/ethereum/go-ethereum/log"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/history"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/workload"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
)

// Accounts of the development mnemonic. Nothing else uses them.
const (
	firstSender  = 2 // of bundles; half of them send good ones
	bundleSender = 4
	firstLoad    = firstSender + bundleSender // of plain transfers, one per operator
	maxOperators = 4
)

// callTime bounds a call to an operator, which may be frozen.
const callTime = 3 * time.Second

// sent is a bundle that an operator has taken.
type sent struct {
	hash  common.Hash
	good  bool
	from  common.Address
	fresh common.Address // the account it makes
	txs   []placed       // the senders' own
	// states that any operator has said it was in.
	states map[bundlepool.State]string // with the reason
	items  []placed                    // what an operator said it executed, relays among it
}

// placed is a transaction of a chain.
type placed struct {
	chain uint64
	hash  common.Hash
}

// users send all the while.
type users struct {
	*workload.Workload
	loads []*devnet.Load
}

// startUsers begins to send rate transfers a second to each chain through each operator, and bundles to any of them.
func startUsers(ctx context.Context, d *devnet.Devnet, rate int, seed uint64, l log.Logger) (*users, error) {
	cfg := workload.Config{Seed: seed, Log: l}
	chains := d.Chains()
	for i := range uint64(bundleSender) {
		kind := []history.Kind{history.Bundle, history.Reverting}[i/2]
		cfg.Users = append(cfg.Users, workload.User{Kind: kind, Account: firstSender + i, From: chains[i%2], To: chains[1-i%2], Pause: 100 * time.Millisecond})
	}
	var targets [][]devnet.LoadTarget
	for i, o := range d.Operators() {
		from, err := devnet.User(firstLoad + uint64(i))
		if err != nil {
			return nil, err
		}
		at := workload.Operator{Engines: map[uint64]*ethclient.Client{}}
		if at.Sequencer, err = client.Dial(ctx, o.SharedSequencerURL()); err != nil {
			return nil, err
		}
		targets = append(targets, nil)
		for _, chain := range chains {
			if at.Engines[chain], err = o.Eth(chain); err != nil {
				return nil, err
			}
			targets[i] = append(targets[i], devnet.LoadTarget{Chain: chain, RPC: o.EngineRPC(chain), From: from})
		}
		cfg.Operators = append(cfg.Operators, at)
	}
	w, err := workload.Start(ctx, cfg)
	if err != nil {
		return nil, err
	}
	u := &users{Workload: w}
	for _, own := range targets {
		u.loads = append(u.loads, devnet.StartLoad(own, rate, l))
	}
	return u, nil
}

// stop may be called twice.
func (u *users) stop() {
	u.Stop()
	for _, l := range u.loads {
		l.Stop()
	}
}

// transfers that operators' pools took.
func (u *users) transfers(chains []uint64) (n uint64) {
	for _, l := range u.loads {
		for _, chain := range chains {
			n += l.Sent(chain)
		}
	}
	return n
}

// bundles are those that an operator has taken, with all that was said of them.
func (u *users) bundles() (out []*sent) {
	for _, r := range u.History() {
		if r.Bundle == (common.Hash{}) {
			continue
		}
		b := &sent{hash: r.Bundle, good: r.Kind == history.Bundle, from: r.Sender, fresh: r.Payments[0].To, states: map[bundlepool.State]string{}}
		for _, tx := range r.Txs {
			b.txs = append(b.txs, placed{tx.Chain, tx.Hash})
		}
		for _, a := range r.Answers {
			b.states[bundlepool.State(a.State)] = a.Reason
			for _, p := range a.Places {
				b.items = append(b.items, placed{p.Chain, p.Hash})
			}
		}
		out = append(out, b)
	}
	return out
}
