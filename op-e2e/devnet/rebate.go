package devnet

import (
	"context"
	"fmt"
	"strings"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Followed is a public transaction that a bundle followed, with the gas that its sender got back.
type Followed struct {
	Receipt *types.Receipt
	Bundle  *rpc.BundleStatus
}

// followTries bounds how often a bundle comes too late: after the block has taken the public transaction.
const followTries = 10

// Follow sends a public transaction, and a bundle of somebody else that follows it with a transaction of his own and
// gives gas back, up to rebate wei.
func (d *Devnet) Follow(ctx context.Context, user Account, public Tx, searcher Account, own Tx, rebate uint64) (*Followed, error) {
	c, err := d.Eth(public.Chain)
	if err != nil {
		return nil, err
	}
	s, err := d.Sequencer(ctx)
	if err != nil {
		return nil, err
	}
	for range followTries {
		args, hashes, err := d.NewBundle().Tx(user, public).Tx(searcher, own).Sign(ctx)
		if err != nil {
			return nil, err
		}
		if err := d.payRebate(ctx, &args, searcher, rebate); err != nil {
			return nil, err
		}
		tx := new(types.Transaction)
		if err := tx.UnmarshalBinary(args.Items[0].Tx); err != nil {
			return nil, err
		}
		if err := d.AwaitSlots(ctx, 1); err != nil { // most of a slot is left then
			return nil, err
		}
		if err := c.SendTransaction(ctx, tx); err != nil {
			return nil, err
		}
		sent, err := s.SendBundle(ctx, args)
		if err != nil && cameLate(err.Error()) {
			continue
		} else if err != nil {
			return nil, err
		}
		st, err := d.AwaitBundle(ctx, sent.BundleHash)
		if err != nil {
			return nil, err
		}
		if st.State == bundlepool.Failed && st.Failure != nil && cameLate(st.Failure.Reason) {
			continue
		}
		if err := CheckExecuted(st); err != nil {
			return nil, err
		}
		r, err := c.TransactionReceipt(ctx, hashes[0])
		return &Followed{r, st}, err
	}
	return nil, fmt.Errorf("%d bundles came after the blocks had their public transactions: is the machine busy?", followTries)
}

// cameLate knows both wordings for a used nonce: the engine's, and that of the pool, which may notice first.
func cameLate(reason string) bool {
	return strings.Contains(reason, "nonce too low") || strings.Contains(reason, bundlepool.ErrNonceUsed.Error())
}

// payRebate has an account sign that it pays for a rebate.
func (d *Devnet) payRebate(ctx context.Context, args *rpc.BundleArgs, payer Account, rebate uint64) error {
	head, err := d.Head(ctx, d.chains[0])
	if err != nil {
		return err
	}
	b := &sequence.Bundle{Expiry: sequence.Slot(head.Time + rebateWait), Terms: &sequence.Terms{Rebate: rebate, ReplacementID: crypto.Keccak256Hash(args.Items[0].Tx)}}
	for _, it := range args.Items {
		b.Items = append(b.Items, sequence.BundleItem{Chain: sequence.ChainID(*it.ChainID), Transaction: it.Tx})
	}
	if err := b.Sign(payer.Key); err != nil {
		return err
	}
	args.Rebate, args.ExpirySlot = (*hexutil.Uint64)(&rebate), (*hexutil.Uint64)(&b.Expiry)
	args.ReplacementID, args.ReplacementSignature = &b.Terms.ReplacementID, b.Terms.Signature
	return nil
}

// rebateWait is how long a bundle that follows a transaction may wait, in seconds.
const rebateWait = 30

// EndsWithRefunds says whether a block ends with the transaction that has its gas refunds.
func (d *Devnet) EndsWithRefunds(ctx context.Context, chain uint64, hash common.Hash) (bool, error) {
	c, err := d.Eth(chain)
	if err != nil {
		return false, err
	}
	b, err := c.BlockByHash(ctx, hash)
	if err != nil {
		return false, err
	}
	raw, err := b.Transactions()[len(b.Transactions())-1].MarshalBinary()
	return err == nil && sequence.IsPostExec(raw), err
}
