package client

import "github.com/ethereum/go-ethereum/common/hexutil"

// AuctionBid is how a bundle ranks where bundles are auctioned. Amounts are in wei, and 0 where a rebate or a withdrawal takes
// more out of a vault than the bundle pays in.
type AuctionBid struct {
	// Counts decides the auction. From protocol version 4 on it is the lowest of the Payments, and before that their sum.
	Counts *hexutil.Big `json:"counts"`
	// Sum breaks ties.
	Sum      *hexutil.Big `json:"sum"`
	Payments []Payment    `json:"payments"`
	// Warning is set if the bid counts for far less than its sender may think.
	Warning string `json:"warning,omitempty"`
}

// Payment is what a chain's fee recipient gets from a bundle.
type Payment struct {
	ChainID hexutil.Uint64 `json:"chainId"`
	Paid    *hexutil.Big   `json:"paid"`
}
