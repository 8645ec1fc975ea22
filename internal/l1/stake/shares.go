package stake

import (
	"bytes"
	"context"
	"errors"
	"math/big"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/lmittmann/w3"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/transact"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

var (
	funcNewShare = w3.MustNewFunc("constructor(address,address,uint16)", "")
	funcShares   = w3.MustNewFunc("shares(uint256,uint256)", "address[]")
	funcPayers   = w3.MustNewFunc("payers(uint256,uint256)", "bytes32[],uint256[]")
	funcForward  = w3.MustNewFunc("forward(bytes32)", "")
	funcBPS      = w3.MustNewFunc("OPERATORS_BPS()", "uint16")
	funcDueAt    = w3.MustNewFunc("dueAt(bytes32)", "uint64")
)

// HoldingShare returns the address of the FeeShareV3 with this init code that a FeeShares creates.
func (r *Registry) HoldingShare(shares common.Address, code []byte, recipient common.Address, bps uint16) common.Address {
	return crypto.CreateAddress2(shares, common.Hash{}, crypto.Keccak256(code, encode(funcNewShare, r.Distributor.Address, recipient, bps)[4:]))
}

// Holding is what a FeeShareV3 has of one payer.
type Holding struct {
	share     Contract
	payer     [32]byte
	Recipient common.Address
	// Kept is the recipient's part, and Shared the operators'.
	Kept, Shared *big.Int
}

// Forward passes it to the distributor.
func (h *Holding) Forward() transact.Call {
	return h.share.call(encode(funcForward, h.payer), "forward %s from fee share %s", input.FormatEther(new(big.Int).Add(h.Kept, h.Shared)), h.share.Address)
}

// Holdings returns those of all shares of a FeeShares, which need not be deployed. Anybody can add shares and payers, so
// with an error it returns what it has read, the oldest shares first.
func (c Contract) Holdings(ctx context.Context) (all []*Holding, _ error) {
	for from, more := 0, true; more; from += sourcesPage {
		var shares []common.Address
		if err := c.read(ctx, funcShares, page(from), &shares); err != nil && !errors.Is(err, ErrNoContract) {
			return all, err
		}
		for _, address := range shares {
			held, err := Contract{L1: c.L1, Address: address}.held(ctx)
			if all = append(all, held...); err != nil {
				return all, err
			}
		}
		more = len(shares) == sourcesPage
	}
	return all, nil
}

// split reads how a share of any version divides its payments.
func (c Contract) split(ctx context.Context) (recipient common.Address, bps uint16, err error) {
	if err = c.read(ctx, funcRecipient, nil, &recipient); err == nil {
		err = c.read(ctx, funcBPS, nil, &bps)
	}
	return recipient, bps, err
}

func (c Contract) held(ctx context.Context) (all []*Holding, _ error) {
	recipient, bps, err := c.split(ctx)
	for from, more := 0, true; more && err == nil; from += sourcesPage {
		var payers [][32]byte
		var amounts []*big.Int
		err = c.read(ctx, funcPayers, page(from), &payers, &amounts)
		for i := range min(len(payers), len(amounts)) {
			shared := new(big.Int).Mul(amounts[i], big.NewInt(int64(bps)))
			shared.Div(shared, big.NewInt(10_000))
			all = append(all, &Holding{c, payers[i], recipient, new(big.Int).Sub(amounts[i], shared), shared})
		}
		more = len(payers) == sourcesPage
	}
	return all, err
}

func page(from int) []any { return []any{big.NewInt(int64(from)), big.NewInt(sourcesPage)} }

// SourcesAfter returns what Sources will once some holdings are forwarded.
func (r *Registry) SourcesAfter(ctx context.Context, forwarded []*Holding) ([]Source, error) {
	sources, err := r.Sources(ctx)
	if err != nil {
		return nil, err
	}
	for _, h := range forwarded {
		id := crypto.Keccak256Hash(common.LeftPadBytes(h.share.Address[:], common.HashLength), h.payer[:])
		if i := slices.IndexFunc(sources, func(s Source) bool { return s.ID == id }); i >= 0 {
			sources[i].Pot, sources[i].Held = new(big.Int).Add(sources[i].Pot, h.Shared), h
			continue
		}
		var due uint64
		if err := r.Distributor.read(ctx, funcDueAt, []any{id}, &due); err != nil {
			return nil, err
		}
		sources = append(sources, Source{id, h.Shared, time.Unix(int64(due), 0), h})
	}
	slices.SortStableFunc(sources, largestFirst)
	return sources, nil
}

// OlderThanPayment says whether a distribution was refused for the age of its certificate.
func OlderThanPayment(err error) bool {
	r, ok := errors.AsType[*transact.Revert](err)
	return ok && bytes.HasPrefix(r.Data, w3.MustNewFunc("OlderThanPayment(uint64)", "").Selector[:])
}
