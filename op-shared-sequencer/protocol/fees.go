package protocol

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

// Fees are what envelopes pay from version 4 on. Leaders hold other bundles to their own settings, but voters repeat an
// envelope's attempt, and have to reach the same verdict.
type Fees struct {
	MinTips map[uint64]uint64 // wei per gas, by chain
	// SlotGas bounds the gas of all envelopes' relays in a slot, and SenderGas what the relayer pays for one envelope.
	SlotGas, SenderGas uint64
}

// MinTip, followed by a chain's ID, names a parameter.
const MinTip = "encrypted.min-tip."

// maxMinTips keeps an announcement within its size.
const maxMinTips = 128

// Fees returns them with their defaults filled in.
func (p Params) Fees() Fees {
	f := Fees{MinTips: map[uint64]uint64{}, SlotGas: cmp.Or(p.SlotGas, 10_000_000), SenderGas: cmp.Or(p.SenderGas, 2_000_000)}
	for _, s := range p.minTips() { // Check refuses a list that has an error
		chain, _ := strconv.ParseUint(s.Name[len(MinTip):], 10, 64)
		f.MinTips[chain], _ = strconv.ParseUint(s.Value, 10, 64)
	}
	return f
}

// WithFees returns the parameters with fees. A tip of 1 wei is none, as in op-geth.
func (p Params) WithFees(f Fees) Params {
	var pairs []string
	for _, chain := range slices.Sorted(maps.Keys(f.MinTips)) {
		if chain > 0 && f.MinTips[chain] > 1 {
			pairs = append(pairs, fmt.Sprintf("%d:%d", chain, f.MinTips[chain]))
		}
	}
	usual := Params{}.Fees()
	p.MinTips, p.SlotGas, p.SenderGas = strings.Join(pairs, ","), unless(f.SlotGas, usual.SlotGas), unless(f.SenderGas, usual.SenderGas)
	return p
}

func (p Params) minTips() (out Settings) {
	for _, pair := range strings.SplitN(p.MinTips, ",", maxMinTips) {
		if chain, tip, ok := strings.Cut(pair, ":"); ok {
			out = append(out, Setting{MinTip + chain, tip})
		}
	}
	return out
}

func (p *Params) setMinTip(chain, tip string) error {
	f := p.Fees()
	id, err := input.ParseNumber(chain)
	if err != nil || id == 0 {
		return fmt.Errorf("expected a chain's ID after %s", MinTip)
	}
	if f.MinTips[id], err = input.ParseNumber(tip); err != nil {
		return fmt.Errorf("expected wei per gas: %w", err)
	}
	*p = p.WithFees(f)
	if strings.Count(p.MinTips, ",") >= maxMinTips {
		return fmt.Errorf("at most %d chains can have one", maxMinTips)
	}
	return nil
}

func (p Params) checkFees() error {
	switch {
	case p.Version < V4 && p != p.WithFees(Fees{}):
		return fmt.Errorf("at protocol version %d envelopes have no minimum tips and no budgets: add version=%d", p.Version, V4)
	case p != p.WithFees(p.Fees()):
		return fmt.Errorf("the envelopes' fees %.80q, %d, %d: expected up to %d ascending pairs as in 901:1000,902:50, and 0 for a default",
			p.MinTips, p.SlotGas, p.SenderGas, maxMinTips)
	}
	return nil
}
