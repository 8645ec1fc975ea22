package synccall

import (
	"cmp"
	"fmt"
	"math/big"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/params"

	"github.com/ethereum-optimism/optimism/op-core/interop/messages"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
)

// Gas of a bracket's two carriers on the home chain, generously.
const (
	wordGas   = 23_000  // for a word of the tape, in a slot that was never used
	parcelGas = 300_000 // for relaying ether
)

// abiParcel is the form of a parcel that close takes.
type abiParcel struct {
	From, Number  uint64
	LogIndex      uint32
	Nonce, Amount *big.Int
}

// Bracket returns the carriers before and after a transaction of an origin, without their sender. The first advances the ether
// that comes home, and the second gets it back.
func (p *Plan) Bracket(origin common.Address) (opening, closing engine.Call, _ error) {
	parcels, err := p.parcels()
	if err != nil {
		return opening, closing, err
	}
	var (
		advance = new(big.Int)
		home    []abiParcel
		relayed []messages.Access
	)
	for _, s := range parcels {
		if s.To != 0 {
			continue
		}
		if advance.Add(advance, s.Amount); s.Kind == Call {
			home = append(home, abiParcel{p.Places[s.from].Chain, p.Places[s.from].Number, s.LogIndex, s.Nonce.Big(), s.Amount})
			relayed = append(relayed, p.declare(s))
		}
	}
	encoded := p.Encode()
	first, err := routerABI.Pack("open", encoded, origin)
	second, err2 := routerABI.Pack("close", p.Digest, crypto.Keccak256Hash(encoded), home)
	if err := cmp.Or(err, err2); err != nil {
		return opening, closing, fmt.Errorf("encoding a bracket: %w", err)
	}
	opening, err = p.call(first, p.others(encoded, 0), p.storingGas(wordGas))
	opening.Value, opening.Gas = advance, min(opening.Gas, params.MaxTxGas)
	closing, err2 = p.call(second, relayed, parcelGas*uint64(len(home))+hopGas*uint64(len(p.Tape)))
	return opening, closing, cmp.Or(err, err2)
}

// storingGas bounds what open uses for the tape, at a price for each word.
func (p *Plan) storingGas(word uint64) uint64 {
	hops := uint64(len(p.Tape))
	return word*(uint64(p.homeBytes())/32+3*hops) + hopGas*hops
}

// homeBytes counts what arrives on the home chain, which open stores. The tape must have its Sources.
func (p *Plan) homeBytes() (n int) {
	sources, _ := p.Sources()
	for i, from := range sources {
		switch h := &p.Tape[i]; {
		case h.To == 0 && h.Kind != Return:
			n += len(h.Request)
		case h.To == 0 || from == 0 && h.Kind > Return:
			n += len(h.Result)
		}
	}
	return n
}
