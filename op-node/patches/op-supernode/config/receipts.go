package config

import (
	"context"

	"github.com/ethereum/go-ethereum/common"

	optypes "github.com/ethereum-optimism/optimism/op-core/types"
	"github.com/ethereum-optimism/optimism/op-service/eth"
)

// Receipts gives the header and the receipts that a block hash commits to.
type Receipts interface {
	FetchReceipts(ctx context.Context, block common.Hash) (eth.BlockInfo, optypes.Receipts, error)
}

// SpareReceipts are other clients of some chains, which the verifier asks for receipts that their own lack.
type SpareReceipts map[eth.ChainID]Receipts
