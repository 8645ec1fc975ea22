package network

import (
	"math/big"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core"
	"github.com/ethereum/go-ethereum/core/state"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/eth/gasestimator"
	"github.com/ethereum/go-ethereum/miner"
	"github.com/ethereum/go-ethereum/params"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
)

// estimateError is how far above the least gas an estimate may be, as at eth_estimateGas.
const estimateError = 0.015

// Preview is the next block of one chain, for filling in a transaction. Unlike the tag pending, it can have the effects of waiting work.
// A call is an unsigned transaction without fees.
type Preview struct {
	chain  *Chain
	header *types.Header
	state  *state.StateDB
}

// Preview returns one that has only its deposit.
func (c *Chain) Preview() (*Preview, error) {
	if err := c.network.openSlot(); err != nil {
		return nil, err
	}
	agreed, err := c.node.Backend().Miner().AgreedState(c.watched.Rollup.BlockTime)
	if err != nil {
		return nil, err
	}
	db, err := agreed.Open()
	return &Preview{c, agreed.Next, db}, err
}

func (p *Preview) run(from common.Address, tx *types.Transaction, on *state.StateDB) (miner.Tried, error) {
	raw, err := tx.MarshalBinary()
	if err != nil {
		return miner.Tried{}, err
	}
	trial, err := p.chain.node.Backend().Miner().NewTrial(miner.Trial{Raw: raw, From: from, Watch: synccall.Want, Unsigned: true})
	if err != nil {
		return miner.Tried{}, err
	}
	return trial.Run(p.chain.network.ctx, p.header, on)
}

// IsRemote says whether a call reaches another chain, by the gateway's own trial.
func (p *Preview) IsRemote(from common.Address, call *types.Transaction) (bool, error) {
	tried, err := p.run(from, call, p.state.Copy())
	return tried.Reaches || synccall.Insists(call.AccessList()), err
}

// RunWaiting adds the chain's waiting transactions, without their remote calls. Of one sender it adds only those below a nonce.
func (p *Preview) RunWaiting(sender common.Address, nonce uint64) error {
	for from, tx := range p.chain.waiting {
		if from == sender && tx.Nonce() >= nonce {
			continue
		}
		if _, err := p.run(from, tx, p.state); err != nil {
			return err
		}
	}
	return nil
}

// Estimate returns the gas of a local call, or 0 if it fails.
func (p *Preview) Estimate(from common.Address, call *types.Transaction) uint64 {
	price := common.Big0
	if len(call.AccessList()) > 0 { // CrossL2Inbox takes a call without a price for a deposit
		price = p.header.BaseFee
	}
	message := &core.Message{
		From: from, To: call.To(), Value: call.Value(), Data: call.Data(), AccessList: call.AccessList(), SetCodeAuthorizations: call.SetCodeAuthorizations(),
		GasPrice: price, GasFeeCap: price, GasTipCap: common.Big0, SkipNonceChecks: true, SkipTransactionChecks: true,
	}
	blocks := p.chain.blocks
	options := &gasestimator.Options{Config: blocks.Config(), Chain: blocks, Header: p.header, State: p.state, ErrorRatio: estimateError}
	gas, _, _ := gasestimator.Estimate(p.chain.network.ctx, message, options, params.MaxTxGas) // its receipt will tell the reason
	return gas
}

// SpareFunds returns what a sender has for its transaction of a nonce. The pools reserve the most that its others can cost.
func (c *Chain) SpareFunds(sender common.Address, nonce uint64) (*big.Int, error) {
	db, err := c.State()
	if err != nil {
		return nil, err
	}
	spare := db.GetBalance(sender).ToBig()
	for from, tx := range c.waiting {
		if from == sender && tx.Nonce() != nonce {
			spare.Sub(spare, tx.Cost())
		}
	}
	return spare, nil
}
