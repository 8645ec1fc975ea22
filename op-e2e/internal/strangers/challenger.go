package strangers

import (
	"context"
	"fmt"
	"math/big"

	"github.com/ethereum/go-ethereum/accounts/abi/bind"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/ethclient"

	"github.com/ethereum-optimism/optimism/op-alt-da/bindings"
	"github.com/ethereum-optimism/optimism/op-node/rollup"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
)

// Challenger challenges the batches of a development chain with Keccak commitments.
type Challenger struct {
	L1     *ethclient.Client
	Rollup *rollup.Config
}

// Commitments are the chain's in a block of L1.
func (c Challenger) Commitments(ctx context.Context, number uint64) (posted [][]byte, _ error) {
	block, err := c.L1.BlockByNumber(ctx, new(big.Int).SetUint64(number))
	if err != nil {
		return nil, fmt.Errorf("block %d of L1: %w", number, err)
	}
	for _, tx := range block.Transactions() {
		if tx.To() != nil && *tx.To() == c.Rollup.BatchInboxAddress && len(tx.Data()) > 0 {
			posted = append(posted, tx.Data()[1:]) // after the version
		}
	}
	return posted, nil
}

// Challenge challenges all batches in a block of L1, and returns the block in which the last challenge expires.
func (c Challenger) Challenge(ctx context.Context, postedIn uint64) (expiry uint64, _ error) {
	da, from := c.Rollup.AltDAConfig, devnet.MustUser(0)
	posted, err := c.Commitments(ctx, postedIn)
	if err != nil {
		return 0, err
	}
	if len(posted) == 0 {
		return 0, fmt.Errorf("block %d of L1 has no batch of chain %d", postedIn, c.Rollup.L2ChainID)
	}
	bond, err := must.Get(bindings.NewDataAvailabilityChallengeCaller(da.DAChallengeAddress, c.L1)).BondSize(&bind.CallOpts{Context: ctx})
	if err != nil {
		return 0, err
	}
	nonce, err := c.L1.PendingNonceAt(ctx, from.Address)
	if err != nil {
		return 0, err
	}
	var sent []*types.Transaction
	for i, commitment := range posted {
		call := must.Get(must.Get(bindings.DataAvailabilityChallengeMetaData.GetAbi()).Pack("challenge", new(big.Int).SetUint64(postedIn), commitment))
		tx := must.Get(from.Sign(devnet.Tx{Chain: c.Rollup.L1ChainID.Uint64(), Nonce: nonce + uint64(i), Gas: 500_000, To: da.DAChallengeAddress, Value: bond, Data: call}))
		if err := c.L1.SendTransaction(ctx, tx); err != nil {
			return 0, fmt.Errorf("challenging a batch of chain %d: %w", c.Rollup.L2ChainID, err)
		}
		sent = append(sent, tx)
	}
	for _, tx := range sent {
		receipt, err := devnet.AwaitSuccess(ctx, c.L1, tx)
		if err != nil {
			return 0, err
		}
		expiry = receipt.BlockNumber.Uint64() + da.DAResolveWindow
	}
	return expiry, nil
}
