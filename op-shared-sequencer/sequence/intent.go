package sequence

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

// IntentBundle returns the one bundle that stands for an intent. It has a relay item for each chain, whose transaction the
// leader makes: that chain's carrier.
func IntentBundle(in *intent.Intent) *Bundle {
	b := &Bundle{Expiry: Slot(in.Deadline), Terms: &Terms{Intent: in}}
	for _, id := range in.Chains {
		b.Items = append(b.Items, BundleItem{Chain: ChainID(id)})
	}
	return b
}

// Intent returns the intent that the bundle stands for, nil if it is of signed transactions.
func (b *Bundle) Intent() *intent.Intent {
	if b.Terms == nil {
		return nil
	}
	return b.Terms.Intent
}

// Intent returns the intent whose first carrier the step has, or nil.
func (s *Step) Intent() *intent.Intent {
	if s.Terms == nil {
		return nil
	}
	return s.Terms.Intent
}

// CheckIntent says whether a bundle with an intent is the IntentBundle of a valid one. In another bundle, an intent
// that has ended could be sent again by anybody.
func (b *Bundle) CheckIntent() error {
	in := b.Intent()
	if in == nil {
		return nil
	}
	if err := in.Check(); err != nil {
		return fmt.Errorf("its intent: %w", err)
	}
	if !bytes.Equal(b.Encode(), IntentBundle(in).Encode()) {
		return errors.New("it has an intent: expected no other terms, a relay item for each of its chains, and its deadline as the expiry")
	}
	return nil
}
