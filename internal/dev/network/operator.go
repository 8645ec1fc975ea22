package network

import (
	"context"
	"fmt"

	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// operator is the network as the sharedseq RPC sees it: one that sequences alone.
type operator struct{ n *Network }

func (o operator) Simulate(ctx context.Context, b *sequence.Bundle) (*bundlepool.BundleResult, error) {
	return o.n.slot.simulator.Run(ctx, b)
}

func (o operator) Query(ctx context.Context, q synccall.Query) (*synccall.Answer, error) {
	return o.n.slot.simulator.Query(ctx, q)
}

func (o operator) Status(context.Context) (*rpc.Status, error) {
	bundles := o.n.pool.Stats()
	out := &rpc.Status{
		Slot: hexutil.Uint64(o.n.slot.time), Leader: true, PendingBundles: hexutil.Uint64(bundles.Pending),
		Bundles:  rpc.BundleCounts{Pending: hexutil.Uint64(bundles.Pending), PendingBytes: hexutil.Uint64(bundles.PendingBytes), Ended: hexutil.Uint64(bundles.Finished)},
		Ordering: &client.Ordering{Order: string(engine.Priority), BundleOrder: string(builder.Arrival), BundleShare: hexutil.Uint64(protocol.DefaultBundleShare)},
	}
	set := client.DependencySet{LagoonTime: new(hexutil.Uint64)}
	for _, c := range o.n.chains {
		id, head := hexutil.Uint64(c.ID), c.Head()
		set.Chains = append(set.Chains, id)
		out.Chains = append(out.Chains, rpc.ChainStatus{
			ChainID: id, Ready: true, LastSlot: hexutil.Uint64(head.Time),
			Head: rpc.Block{Hash: head.Hash(), Number: hexutil.Uint64(head.Number.Uint64()), Timestamp: hexutil.Uint64(head.Time)},
		})
	}
	out.DependencySets = []client.DependencySet{set}
	return out, nil
}

func (o operator) protocol() *client.Protocol {
	p := protocol.Default()
	p.Version, p.Subblocks = protocol.Highest(), 1
	p.Followers, p.Refunds, p.SyncChains = true, protocol.RefundsBackrun, protocol.ChainList(o.n.ids)
	return &client.Protocol{
		Version: hexutil.Uint64(p.Version), Parameters: p.Settings().Map(), Settings: map[string]string{},
		Operators: []client.OperatorProgram{}, Amendments: []client.Amendment{},
	}
}

var errNoSet = fmt.Errorf("%w: a network for tests has no set of operators: use `devnet up --operators 4`", rpc.ErrUnavailable)

func (operator) LeaderSchedule(int) []rpc.Turn              { return []rpc.Turn{} }
func (operator) Operators() (*rpc.Operators, error)         { return nil, errNoSet }
func (operator) Evidence() (*rpc.Evidence, error)           { return nil, errNoSet }
func (operator) SubmitChange(*operators.SignedChange) error { return errNoSet }
