package compose

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/big"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/ethclient"
	gethrpc "github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/history"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
)

// reach reaches a devnet's containers through the ports that are published. Its clients share Go's pool of HTTP
// connections, and need no closing.
type reach struct{ layout *layout }

func localURL(port int) string { return fmt.Sprintf("http://127.0.0.1:%d", port) }

func (n *reach) engine(number int, chain uint64) (*ethclient.Client, error) {
	nth := slices.Index(n.layout.ChainIDs, chain)
	if nth < 0 {
		return nil, fmt.Errorf("no chain %d", chain)
	}
	return ethclient.Dial(localURL(n.layout.enginePort(number, nth)))
}

// nodes are for a recorder.
func (n *reach) nodes() (nodes []history.Node) {
	for _, m := range n.layout.nodes() {
		node := history.Node{Engines: map[uint64]string{}}
		for nth, chain := range n.layout.ChainIDs {
			node.Engines[chain] = localURL(n.layout.enginePort(m.Number, nth))
		}
		nodes = append(nodes, node)
	}
	return nodes
}

func (n *reach) sequencer(number int) *rpc.Client {
	return rpc.NewClient(must.Get(gethrpc.DialHTTP(localURL(n.layout.sequencerPort(number)))), rpc.DefaultPoll)
}

func (n *reach) status(ctx context.Context, number int) (*rpc.Status, error) {
	st, err := n.sequencer(number).Status(ctx)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", title(number), err)
	}
	return st, nil
}

// header is that of a block at a node.
func (n *reach) header(ctx context.Context, number int, chain uint64, block gethrpc.BlockNumber) (*types.Header, error) {
	c, err := n.engine(number, chain)
	if err != nil {
		return nil, err
	}
	h, err := c.HeaderByNumber(ctx, big.NewInt(block.Int64()))
	if err != nil {
		return nil, fmt.Errorf("block %v of chain %d at %s: %w", block, chain, title(number), err)
	}
	return h, nil
}

// heads are those of all chains.
func (n *reach) heads(ctx context.Context, number int) (map[uint64]*types.Header, error) {
	out := map[uint64]*types.Header{}
	for _, id := range n.layout.ChainIDs {
		h, err := n.header(ctx, number, id, gethrpc.LatestBlockNumber)
		if err != nil {
			return nil, err
		}
		out[id] = h
	}
	return out, nil
}

// stallTime is how long a wait may go without progress. There is no bound on the whole: an operator that is new
// or was away has to catch up with all that the others have done meanwhile.
const stallTime = 5 * time.Minute

// awaitMoving waits for a condition as long as the position that it reports changes. That has to be the position of
// what catches up, and not of something that goes on anyway.
func awaitMoving(ctx context.Context, stall time.Duration, what string, cond func(context.Context) (position uint64, ok bool, err error)) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	timer := time.AfterFunc(stall, func() { cancel(fmt.Errorf("no progress for %v", stall)) })
	defer timer.Stop()
	var last uint64
	return devnet.WaitFor(ctx, what, func(ctx context.Context) (bool, error) {
		position, ok, err := cond(ctx)
		if position != last {
			last = position
			timer.Reset(stall)
		}
		return ok, err
	})
}

// oldestHead is the timestamp of the oldest head at some nodes, but for a chain that has yet to join (0: none).
func (n *reach) oldestHead(ctx context.Context, nodes []operator, joining uint64) (time.Time, error) {
	oldest := uint64(math.MaxInt64)
	for _, m := range nodes {
		heads, err := n.heads(ctx, m.Number)
		if err != nil {
			return time.Time{}, err
		}
		delete(heads, joining)
		for _, h := range heads {
			oldest = min(oldest, h.Time)
		}
	}
	return time.Unix(int64(oldest), 0), nil
}

// errWaiting is for conditions that have nothing more to say.
var errWaiting = errors.New("not yet")

// awaitVoting waits until an operator takes part: all chains ready but one that has yet to join
// (0: none), nothing left to fetch, and power in the set, if it is meant to have some.
func (n *reach) awaitVoting(ctx context.Context, number int, member bool, joining uint64) error {
	return awaitMoving(ctx, stallTime, fmt.Sprintf("%s to take part", title(number)), func(ctx context.Context) (uint64, bool, error) {
		st, err := n.status(ctx, number)
		if err != nil {
			return 0, false, err
		}
		for _, c := range st.Chains {
			if !c.Ready && uint64(c.ChainID) != joining {
				return uint64(c.Head.Number), false, fmt.Errorf("chain %d: %s", uint64(c.ChainID), c.Reason)
			}
		}
		a := st.Agreement
		switch {
		case a == nil && n.layout.alone():
			return 0, true, nil
		case a == nil || !a.Running:
			return 0, false, errWaiting
		case a.Syncing:
			return uint64(a.Height), false, fmt.Errorf("it fetches what the others agreed on, and is at height %d", uint64(a.Height))
		case member && a.Power == 0:
			return 0, false, errors.New("it is not in the set")
		}
		return 0, true, nil
	})
}

// near is how many heights an operator may be behind another one to have caught up.
const near = 10

// awaitCaughtUp waits until an operator has agreed on what another one has. Being done with fetching is not enough:
// CometBFT also stops fetching when that is too slow, and then receives the rest height by height.
func (n *reach) awaitCaughtUp(ctx context.Context, number, other int) error {
	return awaitMoving(ctx, stallTime, fmt.Sprintf("operator %d to be where operator %d is", number, other), func(ctx context.Context) (uint64, bool, error) {
		var heights [2]uint64
		for i, m := range []int{number, other} {
			st, err := n.status(ctx, m)
			if err != nil {
				return 0, false, err
			}
			if st.Agreement == nil {
				return 0, false, errWaiting
			}
			heights[i] = uint64(st.Agreement.Height)
		}
		if heights[0]+near < heights[1] {
			return heights[0], false, fmt.Errorf("it is at height %d of %d", heights[0], heights[1])
		}
		return heights[0], true, nil
	})
}

// through is the devnet as a bundle that is sent to one operator sees it.
func (n *reach) through(number int) devnet.Remote {
	return devnet.Remote{URL: localURL(n.layout.sequencerPort(number)), Eth: func(chain uint64) (*ethclient.Client, error) { return n.engine(number, chain) }}
}
