package client

import (
	"context"

	"github.com/ethereum/go-ethereum/common/hexutil"
)

// Tips are a chain's priority fees for bundles, in wei per gas.
type Tips struct {
	ChainID hexutil.Uint64 `json:"chainId"`
	// Minimum is what the chain's owner has set, or 0. A bundle that pays less fails.
	Minimum *hexutil.Big `json:"minimum"`
	// Suggested is above Minimum while room is scarce. A bundle's priority fees should then cover it for the gas of its relays too.
	Suggested *hexutil.Big `json:"suggested"`
}

// SuggestTips returns the tips with which a bundle gets in. eth_maxPriorityFeePerGas sees neither a minimum tip nor throttling.
func (c *Client) SuggestTips(ctx context.Context) ([]Tips, error) {
	tips, err := Call[[]Tips](ctx, c, "suggestTips")
	if err != nil {
		return nil, err
	}
	return *tips, nil
}
