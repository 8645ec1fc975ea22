package anvil

import (
	"math/big"

	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/params"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/dev/network"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

// quote is what the gateway would fill in for a remote transaction. It is zero for a local one.
type quote struct {
	Gas hexutil.Uint64 // 0: it fails
	// Tip pays for the gas on other chains, at their base fees.
	Tip hexutil.Big `json:"maxPriorityFeePerGas"`

	remote bool
}

// price fills in a draft's fees.
func (n *Node) price(c *network.Chain, d *draft) (q quote, err error) {
	lacksTip := d.GasPrice == nil && d.MaxPriorityFeePerGas == nil
	if lacksTip || d.Gas == nil {
		q, err = n.quote(c, d)
	}
	tip := usualTip
	if q.Tip.ToInt().Cmp(tip) > 0 {
		tip = q.Tip.ToInt()
	}
	d.fillFees(c.NextBaseFee(), tip)
	return q, err
}

func (n *Node) quote(c *network.Chain, d *draft) (quote, error) {
	next, err := c.Preview()
	if err != nil {
		return quote{}, err
	}
	remote, err := next.IsRemote(*d.From, d.unpriced(c))
	if err != nil || !remote {
		return quote{}, err
	}
	call := d.call()
	call["nonce"] = hexutil.Uint64(*d.Nonce)
	delete(call, "maxFeePerGas")
	filled := struct{ Tx quote }{quote{remote: true}}
	if n.net.Ask(c.Gateway, &filled, "eth_fillTransaction", call) == nil {
		return filled.Tx, nil
	}
	// A transaction that fails pays for its remote calls too. With a gas limit the gateway prices it all the same.
	call["gas"] = hexutil.Uint64(params.MaxTxGas)
	_ = n.net.Ask(c.Gateway, &filled, "eth_fillTransaction", call) // otherwise the send says what is wrong
	return quote{Tip: filled.Tx.Tip, remote: true}, nil
}

func (n *Node) fillFeesAndGas(c *network.Chain, d *draft) error {
	q, err := n.price(c, d)
	if err != nil || d.Gas != nil {
		return err
	}
	gas, err := n.chooseGas(c, d, q)
	d.Gas = new(input.Number(gas))
	return err
}

// Until a block is mined, the pools reserve a sender's funds for all the gas of its transactions. So beyond its estimate, one that
// waits gets only the gas of a part of those funds.
const (
	// marginPart is for one behind waiting work. No estimate sees that work's remote calls, or its final order.
	marginPart = 128
	// failurePart is for one whose estimate fails.
	failurePart = 8
	// leastGas is what such a one gets at least. A sender who cannot pay for it is told that it lacks funds, and not gas.
	leastGas = 100_000
)

// chooseGas gives plenty to a transaction whose estimate fails, so that it is mined and has a receipt.
func (n *Node) chooseGas(c *network.Chain, d *draft, q quote) (uint64, error) {
	funds, err := c.SpareFunds(*d.From, uint64(*d.Nonce))
	if err != nil {
		return 0, err
	}
	var margin uint64
	if n.isBehindOthers() {
		margin = d.gasFor(funds, marginPart)
	}
	if margin == params.MaxTxGas {
		return margin, nil
	}
	estimate, err := n.estimate(c, d, q)
	switch {
	case err != nil:
		return 0, err
	case estimate > 0:
		return max(estimate, margin), nil
	case n.automine:
		return max(d.gasFor(funds, 1), leastGas), nil
	default:
		return max(d.gasFor(funds, failurePart), leastGas), nil
	}
}

func (n *Node) isBehindOthers() bool { return !n.automine && n.net.HasWork() }

// estimate is 0 for a transaction that fails.
func (n *Node) estimate(c *network.Chain, d *draft, q quote) (uint64, error) {
	if q.remote {
		return uint64(q.Gas), nil
	}
	next, err := c.Preview()
	if err != nil {
		return 0, err
	}
	if n.isBehindOthers() {
		if err := next.RunWaiting(*d.From, uint64(*d.Nonce)); err != nil {
			return 0, err
		}
	}
	return next.Estimate(*d.From, d.unpriced(c)), nil
}

// gasFor returns the gas that one of so many parts of the funds pays for, after the draft's value.
func (d *draft) gasFor(funds *big.Int, parts int64) uint64 {
	spare, price := new(big.Int).Sub(funds, d.Value.big()), d.MaxFeePerGas.big()
	spare.Div(spare, big.NewInt(parts))
	switch {
	case spare.Sign() < 0:
		return 0
	case spare.Cmp(fees.For(params.MaxTxGas, price)) >= 0:
		return params.MaxTxGas
	default:
		return spare.Div(spare, price).Uint64()
	}
}
