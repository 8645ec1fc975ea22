package intent

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/common/math"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

// The JSON forms write quantities as hex, and also read them as decimal.
type (
	intentJSON[Number, Address any] struct {
		User           *Address      `json:"user"`
		Chains         []Number      `json:"chains"`
		Calls          []Call        `json:"calls"`
		Gas            Number        `json:"gas"`
		Fee            *amount       `json:"fee"`
		Payer          *Address      `json:"payer"`
		Nonce          *amount       `json:"nonce"`
		Deadline       Number        `json:"deadline"`
		Signature      hexutil.Bytes `json:"signature,omitempty"`
		PayerSignature hexutil.Bytes `json:"payerSignature,omitempty"`
		Version        Number        `json:"version,omitempty"`
	}
	callJSON[Number, Address any] struct {
		ChainID *Number       `json:"chainId"`
		To      *Address      `json:"to"`
		Value   *amount       `json:"value"`
		Data    hexutil.Bytes `json:"data"`
	}
)

// MarshalJSON implements json.Marshaler.
func (in Intent) MarshalJSON() ([]byte, error) {
	v := intentJSON[hexutil.Uint64, common.Address]{
		User: &in.User, Calls: in.Calls, Gas: hexutil.Uint64(in.Gas), Fee: quantity(in.Fee), Payer: &in.Payer, Nonce: quantity(in.Nonce),
		Deadline: hexutil.Uint64(in.Deadline), Signature: in.Signature, PayerSignature: in.PayerSignature, Version: hexutil.Uint64(in.Version),
	}
	for _, id := range in.Chains {
		v.Chains = append(v.Chains, hexutil.Uint64(id))
	}
	return json.Marshal(v)
}

// UnmarshalJSON refuses unknown members, as a misspelt one would be taken for zero. Without a payer, the user pays.
func (in *Intent) UnmarshalJSON(data []byte) error {
	var v intentJSON[input.Number, input.Address]
	if err := input.JSON(data, &v); err != nil {
		return err
	}
	if v.User == nil {
		return errors.New("the intent has no user")
	}
	*in = Intent{
		User: common.Address(*v.User), Calls: v.Calls, Gas: uint64(v.Gas), Fee: (*big.Int)(quantity((*big.Int)(v.Fee))),
		Payer: common.Address(*cmp.Or(v.Payer, v.User)), Nonce: (*big.Int)(quantity((*big.Int)(v.Nonce))), Deadline: uint64(v.Deadline),
		Signature: v.Signature, PayerSignature: v.PayerSignature, Version: uint64(v.Version),
	}
	if in.isSigned() {
		*in = *in.OnWire()
	}
	for _, id := range v.Chains {
		in.Chains = append(in.Chains, uint64(id))
	}
	return nil
}

// MarshalJSON implements json.Marshaler.
func (c Call) MarshalJSON() ([]byte, error) {
	return json.Marshal(callJSON[hexutil.Uint64, common.Address]{(*hexutil.Uint64)(&c.ChainID), &c.To, quantity(c.Value), c.Data})
}

// UnmarshalJSON implements json.Unmarshaler.
func (c *Call) UnmarshalJSON(data []byte) error {
	var v callJSON[input.Number, input.Address]
	if err := input.Members(data, &v); err != nil {
		return fmt.Errorf("a call: %w", err)
	}
	if v.ChainID == nil || v.To == nil {
		return errors.New("a call: expected chainId and to")
	}
	*c = Call{uint64(*v.ChainID), common.Address(*v.To), (*big.Int)(quantity((*big.Int)(v.Value))), v.Data}
	return nil
}

// quantity takes nil for zero.
func quantity(n *big.Int) *amount {
	return (*amount)(cmp.Or(n, new(big.Int)))
}

// amount is math.HexOrDecimal256, which by itself converts any number of digits before it refuses them. That takes quadratic time.
type amount big.Int

// maxAmountText leaves room for leading zeros.
const maxAmountText = 256

func (a *amount) MarshalText() ([]byte, error) { return (*math.HexOrDecimal256)(a).MarshalText() }

func (a *amount) UnmarshalJSON(text []byte) error {
	if len(text) > maxAmountText {
		return fmt.Errorf("a number of %d characters, expected at most 256 bits", len(text))
	}
	return (*math.HexOrDecimal256)(a).UnmarshalJSON(text)
}
