package engine

import (
	"context"
	"fmt"
	"math"
	"math/big"

	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/rlp"
)

// Market is the room of an open block, and its pool's demand for it. It has the RLP of op-geth's miner.Market.
type Market struct {
	// Gas and DA are the block's limits: the lower of the protocol's and the operator's. DA is in estimated bytes on L1, and
	// so covers both throttling and the DA footprint. TxDA is that of one transaction.
	Gas, DA, TxDA uint64
	MinTip        *big.Int // wei per gas
	Included      []Bid    // the block's transactions, with the gas that they have run
	Waiting       []Bid    // what a fill would try, in its order and with their gas limits, for up to two blocks
}

// Bid is the room of a transaction, and its effective tip in wei per gas.
type Bid struct {
	Gas, DA uint64
	Tip     *big.Int
}

// MarketReader is a Session that knows its Market.
type MarketReader interface {
	// Market changes nothing. Of the options it heeds Skip, Interop and Order.
	Market(ctx context.Context, opts FillOptions) (*Market, error)
}

// ReadMarket calls that method of a session. One without it, such as of an earlier release's op-geth, has no demand and no limits.
func ReadMarket(ctx context.Context, s Session, opts FillOptions) (*Market, error) {
	if r, ok := s.(MarketReader); ok {
		return r.Market(ctx, opts)
	}
	return unknownMarket(), nil
}

func unknownMarket() *Market {
	return &Market{Gas: math.MaxUint64, DA: math.MaxUint64, TxDA: math.MaxUint64, MinTip: new(big.Int)}
}

// Market implements MarketReader.
func (s *clientSession) Market(ctx context.Context, opts FillOptions) (*Market, error) {
	const method = "engine_sessionMarket"
	var enc hexutil.Bytes
	err := s.read(ctx, &enc, method, wireFill{Skip: opts.Skip, Interop: opts.Interop, Order: opts.Order})
	if errorCode(err) == codeMethodNotFound {
		return unknownMarket(), nil
	}
	if err != nil {
		return nil, err
	}
	m := new(Market)
	if err := rlp.DecodeBytes(enc, m); err != nil {
		return nil, s.wrap(method, fmt.Errorf("engine gave an answer that cannot be read: %w", err))
	}
	return m, nil
}
