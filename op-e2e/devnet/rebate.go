package devnet

import (
	"context"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Followed is a transaction that a bundle followed, with the gas that its sender got back.
type Followed struct {
	Receipt *types.Receipt
	Bundle  *rpc.BundleStatus
}

// Follow has a searcher follow a user's transaction with one of his own, and give gas back, up to rebate wei. He gets it
// from the user's app, and it goes to no pool: there a block could take it before the bundle is tried, and a bundle with
// a rebate cannot wait for it by hash.
func (d *Devnet) Follow(ctx context.Context, user Account, public Tx, searcher Account, own Tx, rebate uint64) (*Followed, error) {
	args, tx, err := d.SignRebate(ctx, user, public, searcher, own, rebate)
	if err != nil {
		return nil, err
	}
	sent, err := d.RPC().SendBundle(ctx, args)
	if err != nil {
		return nil, err
	}
	st, err := d.AwaitBundle(ctx, sent.BundleHash)
	if err != nil {
		return nil, err
	}
	if err := CheckExecuted(st); err != nil {
		return nil, err
	}
	r, err := d.Client(public.Chain).TransactionReceipt(ctx, tx.Hash())
	return &Followed{r, st}, err
}

// SignRebate makes the bundle that Follow sends, and returns the user's transaction with which it begins.
func (d *Devnet) SignRebate(ctx context.Context, user Account, public Tx, searcher Account, own Tx, rebate uint64) (rpc.BundleArgs, *types.Transaction, error) {
	args, _, err := d.NewBundle().Tx(user, public).Tx(searcher, own).Sign(ctx)
	if err != nil {
		return args, nil, err
	}
	if err := d.payRebate(ctx, &args, searcher, rebate); err != nil {
		return args, nil, err
	}
	tx := new(types.Transaction)
	return args, tx, tx.UnmarshalBinary(args.Items[0].Tx)
}

// payRebate has an account sign that it pays for a rebate.
func (d *Devnet) payRebate(ctx context.Context, args *rpc.BundleArgs, payer Account, rebate uint64) error {
	head, err := d.Head(ctx, d.chains[0])
	if err != nil {
		return err
	}
	b := &sequence.Bundle{Expiry: sequence.Slot(head.Time + longestWait), Terms: &sequence.Terms{Rebate: rebate, ReplacementID: crypto.Keccak256Hash(args.Items[0].Tx)}}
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

// EndsWithRefunds says whether a block ends with the transaction that has its gas refunds.
func (d *Devnet) EndsWithRefunds(ctx context.Context, chain uint64, hash common.Hash) (bool, error) {
	b, err := d.Client(chain).BlockByHash(ctx, hash)
	if err != nil {
		return false, err
	}
	raw, err := b.Transactions()[len(b.Transactions())-1].MarshalBinary()
	return err == nil && sequence.IsPostExec(raw), err
}
