package messagecheck

import (
	"context"
	"errors"
	"fmt"
	"math/big"
	"time"

	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/rpc"

	"github.com/ethereum-optimism/optimism/op-core/interop/messages"
	cc "github.com/ethereum-optimism/optimism/op-supernode/supernode/chain_container"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
)

// each does something for every chain at every operator, one after the other.
func (r *run) each(f func(o *devnet.Operator, chain uint64) error) error {
	for _, o := range r.d.Operators() {
		for _, chain := range r.d.Chains() {
			if err := f(o, chain); err != nil {
				return fmt.Errorf("chain %d of operator %d: %w", chain, o.Index(), err)
			}
		}
	}
	return nil
}

// verified waits until op-supernode of every operator has verified what is announced now, and
// returns the numbers of those blocks. Blocks that executed messages of an invalidated one are
// replaced in turn. If a head was replaced meanwhile, the wait begins again.
func (r *run) verified(ctx context.Context) (upTo map[uint64]uint64, err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, pace.Of(settleTime), fmt.Errorf("it took more than %s", pace.Of(settleTime)))
	defer cancel()
	for {
		at := map[uint64]*types.Header{}
		upTo = map[uint64]uint64{}
		for _, chain := range r.d.Chains() {
			if at[chain], err = r.d.Operator(0).Header(ctx, chain, nil); err != nil {
				return nil, fmt.Errorf("head of chain %d: %w", chain, err)
			}
			upTo[chain] = at[chain].Number.Uint64()
		}
		if err := r.each(func(o *devnet.Operator, chain uint64) error {
			return devnet.WaitFor(ctx, fmt.Sprintf("block %d to be verified", upTo[chain]), func(ctx context.Context) (bool, error) {
				st, err := o.Rollup(chain).SyncStatus(ctx)
				if err != nil {
					return false, err
				}
				return st.SafeL2.Time >= at[chain].Time && st.LocalSafeL2.Time >= at[chain].Time, nil
			})
		}); err != nil {
			return nil, err
		}
		stayed := true
		if err := r.each(func(o *devnet.Operator, chain uint64) error {
			h, err := o.Header(ctx, chain, at[chain].Number)
			stayed = stayed && err == nil && h.Hash() == at[chain].Hash()
			return err
		}); err != nil {
			return nil, err
		}
		if stayed {
			return upTo, nil
		}
	}
}

// compare counts the announced blocks that are not in every operator's chain.
func (r *run) compare(ctx context.Context) error {
	rec, err := r.seen.Record(ctx, nil)
	if err != nil {
		return err
	}
	for _, v := range rec.Safety() {
		r.rep.find(&r.rep.Replaced, 1, "replaced", "%s", v.Text)
	}
	for _, blocks := range rec.Outcome.Chains[0] {
		r.rep.Blocks += len(blocks) - 1
	}
	return nil
}

// executedMessages reads the executing messages in the chains up to the given blocks, by
// transaction. compare has made sure that all operators have the same blocks.
func (r *run) executedMessages(ctx context.Context, upTo map[uint64]uint64) (map[placed][]executedMessage, error) {
	out := map[placed][]executedMessage{}
	for _, chain := range r.d.Chains() {
		for n := uint64(1); n <= upTo[chain]; n++ {
			receipts, err := r.d.Client(chain).BlockReceipts(ctx, rpc.BlockNumberOrHashWithNumber(rpc.BlockNumber(n)))
			if err != nil {
				return nil, fmt.Errorf("receipts of block %d of chain %d: %w", n, chain, err)
			}
			for _, receipt := range receipts {
				for _, l := range receipt.Logs {
					m, err := messages.DecodeExecutingMessageLog(l)
					if err != nil {
						return nil, fmt.Errorf("log %d of block %d of chain %d: %w", l.Index, n, chain, err)
					}
					if m != nil {
						p := placed{chain, receipt.TxHash}
						out[p] = append(out[p], executedMessage{m.Timestamp, r.d.Genesis().Rollup[chain].TimestampForBlock(n)})
					}
				}
			}
		}
	}
	return out, nil
}

// lockstepTime is for how long all chains have to be on time.
const lockstepTime = 3 * time.Second

// lockstep waits until every chain is on time at every operator, with the same blocks, and
// stays so for some slots.
func (r *run) lockstep(ctx context.Context) error {
	ctx, cancel := context.WithTimeoutCause(ctx, pace.Of(settleTime), fmt.Errorf("it took more than %s", pace.Of(settleTime)))
	defer cancel()
	var since time.Time
	return devnet.WaitFor(ctx, "all chains to be on time", func(ctx context.Context) (bool, error) {
		if err := r.onTime(ctx); err != nil {
			since = time.Time{}
			return false, err
		}
		if since.IsZero() {
			since = time.Now()
		}
		return time.Since(since) >= lockstepTime, nil
	})
}

// onTime says which chain has no block of this moment, or another one than elsewhere.
func (r *run) onTime(ctx context.Context) error {
	if late := r.seen.Late(2 * r.traffic.book.blockTime); len(late) > 0 {
		return errors.New(late[0])
	}
	return r.each(func(o *devnet.Operator, chain uint64) error {
		last := new(big.Int).SetUint64(r.seen.Heads().Latest(o.Index(), chain).Number - 1) // the head may be new to the others
		mine, err := o.Header(ctx, chain, last)
		if err != nil {
			return err
		}
		theirs, err := r.d.Operator(0).Header(ctx, chain, last)
		if err == nil && mine.Hash() != theirs.Hash() {
			err = fmt.Errorf("block %d is %s, and %s at operator 0", last, mine.Hash(), theirs.Hash())
		}
		return err
	})
}

// readDenyList reads which blocks of a chain op-supernode has invalidated, at an operator that
// is stopped.
func readDenyList(o *devnet.Operator, chain uint64) (_ []deniedBlock, err error) {
	l, err := cc.OpenDenyList(o.DenyListDir(chain))
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, l.Close()) }()
	last, _, err := l.MaxDeniedHeight()
	if err != nil {
		return nil, err
	}
	var out []deniedBlock
	for n := uint64(1); n <= last; n++ {
		hashes, err := l.GetDeniedHashes(n)
		if err != nil {
			return nil, err
		}
		for _, h := range hashes {
			out = append(out, deniedBlock{chain, n, h})
		}
	}
	return out, nil
}
