package latency

import (
	"context"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/params"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/history"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/recorder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/workload"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

// pause is the mean of a sender's. They end anywhere in a slot, so that nothing is measured in step with it.
const pause = time.Second / 2

type measurement struct {
	cfg       Config
	noIntents bool
	d         *devnet.Devnet
	seen      *recorder.Recorder

	bundles               []time.Duration
	failed, failedIntents int
}

// account is that of a sender. Those with even numbers send bundles.
func account(sender int) uint64 {
	if sender >= genesis.Users-1 { // the last user sends the load; upstream's genesis funds ten more
		sender++
	}
	return uint64(sender)
}

// prepare returns the kinds that senders of bundles take turns with, so that all meet the same load.
func (m *measurement) prepare(ctx context.Context) ([]history.Kind, error) {
	kinds := []history.Kind{history.Transfers}
	if m.cfg.Devnet.Encrypted {
		kinds = append(kinds, history.Encrypted)
		for _, o := range m.d.Operators() {
			if _, err := devnet.AwaitKey(ctx, o.RPC()); err != nil {
				return nil, err
			}
		}
	}
	if len(m.d.Chains()) < 2 || m.noIntents {
		return kinds, nil
	}
	err := m.deposit(ctx)
	if _, reverted := errors.AsType[*client.Reverted](err); reverted || client.ErrorCode(err) == client.CodeInvalidBundle {
		fmt.Fprintln(m.cfg.Out, "no intents are measured:", err)
		return kinds, nil
	}
	if err != nil {
		return nil, fmt.Errorf("preparing intents: %w", err)
	}
	return append(kinds, history.Intent, history.Remote), m.seen.Settle(ctx)
}

// deposit enables the senders' intents and pays for them. It ends with a trial, which fails on chains that have not opted in.
func (m *measurement) deposit(ctx context.Context) error {
	chains, deposits := m.d.Chains(), m.d.NewBundle()
	for i := range m.cfg.Senders {
		sender := devnet.MustUser(account(2 * i))
		deposits.Tx(sender, devnet.Enabling(chains[0], workload.IntentUser(sender), sender.Address, new(big.Int).Mul(big.NewInt(100), big.NewInt(params.Ether))))
	}
	if _, err := deposits.Execute(ctx); err != nil {
		return err
	}
	trial := &intent.Intent{User: workload.IntentUser(devnet.MustUser(account(0))).Address}
	for _, chain := range chains[:2] {
		trial.Calls = append(trial.Calls, devnet.MintToken(chain, 0, m.d.Genesis().TestToken, common.Address{1}, common.Big1).Call())
	}
	_, err := m.d.RPC().PrepareIntentUpTo(ctx, trial, big.NewInt(params.Ether))
	return err
}

// run has half of the senders send transactions for a time, and the others some kinds of bundles, if there are any.
// It returns how long each request took until its operator announced its subblock.
func (m *measurement) run(ctx context.Context, d time.Duration, kinds []history.Kind, bundlePause time.Duration) (map[history.Kind][]time.Duration, error) {
	cfg := workload.Config{Nodes: recorder.Nodes(m.d), Token: m.d.Genesis().TestToken, Steady: true, Seed: m.cfg.Seed, Log: m.cfg.Log}
	chains := m.d.Chains()
	for i := range m.cfg.Senders {
		cfg.Users = append(cfg.Users, workload.User{Kind: history.Transaction, Account: account(2*i + 1), From: chains[i%len(chains)], Pause: pause})
		if len(kinds) > 0 {
			cfg.Users = append(cfg.Users, workload.User{Kind: kinds[0], Then: kinds[1:], Account: account(2 * i), From: chains[0], To: chains[1%len(chains)], Pause: bundlePause})
		}
	}
	requests, err := workload.Run(ctx, cfg, d)
	if err == nil {
		err = m.seen.Judge(ctx, requests) // and then all nonces are in blocks
	}
	if err != nil {
		return nil, err
	}
	took, subblocks := map[history.Kind][]time.Duration{}, m.seen.Subblocks()
	for _, r := range requests {
		told := r.Confirmation()
		switch {
		case told != nil:
			i := slices.IndexFunc(subblocks, func(s history.Subblock) bool {
				return s.Node == told.Node && slices.Contains(s.Txs, told.Places[0].Hash)
			})
			if i < 0 {
				return nil, fmt.Errorf("operator %d has confirmed transaction %s, and announced no subblock with it", told.Node, told.Places[0].Hash)
			}
			took[r.Kind] = append(took[r.Kind], subblocks[i].Seen.Sub(r.Sent))
		case r.Kind == history.Intent:
			m.failedIntents++
		case r.Kind == history.Transfers || r.Kind == history.Encrypted:
			m.failed++
		default:
			return nil, fmt.Errorf("transaction %s of chain %d has no receipt: the log says why", r.Txs[0].Hash, r.Chain)
		}
	}
	return took, nil
}
