package sequence

import (
	"fmt"
	"iter"

	"github.com/ethereum/go-ethereum/common"
)

// StepKind says what work a step is part of. Package builder has what each kind does.
type StepKind uint8

const (
	// FillStep has transactions of a chain's pool.
	FillStep StepKind = iota
	// RelayStep has one transaction, which executes a message that a plain transaction has sent.
	RelayStep
	// BundleStep is part of a bundle.
	BundleStep
)

var stepKinds = [...]struct {
	name   string
	places []Place // where it may stand, ascending
	// atomic: consecutive steps with the same Bundle hash are one piece of work, which runs whole or not at all.
	atomic bool
}{
	FillStep:   {name: "fill", places: []Place{Fill}},
	RelayStep:  {name: "relay", places: []Place{PlainRelay}},
	BundleStep: {name: "bundle", places: []Place{BeforeFills, AfterFills}, atomic: true},
}

func (k StepKind) known() bool { return int(k) < len(stepKinds) }

func (k StepKind) String() string {
	if !k.known() {
		return fmt.Sprintf("kind %d", uint8(k))
	}
	return stepKinds[k].name
}

// PlaceFrom returns the first place for the kind that is not before the given one; false if there is none.
func (k StepKind) PlaceFrom(from Place) (Place, bool) {
	if k.known() {
		for _, p := range stepKinds[k].places {
			if p >= from {
				return p, true
			}
		}
	}
	return 0, false
}

// Work is one fill, relay or bundle.
type Work struct {
	Kind  StepKind
	Steps []Step
	First int // the index of the first of them
}

// Works splits steps into their pieces of work. Protocol version 1 states no kinds, so they are inferred: a step with a
// bundle hash is a bundle's, and the others are fills as long as their chains ascend.
func Works(steps []Step) iter.Seq[Work] {
	return func(yield func(Work) bool) {
		filled, relaying := ChainID(0), false // no chain has ID 0
		for i := 0; i < len(steps); {
			st := &steps[i]
			w := Work{Kind: st.Kind, Steps: steps[i : i+1], First: i}
			switch {
			case st.Bundle != (common.Hash{}):
				w.Steps = FirstBundle(steps[i:])
				if w.Kind == FillStep {
					w.Kind = BundleStep
				}
			case w.Kind != FillStep:
			case relaying || st.Chain <= filled:
				w.Kind = RelayStep
			default:
				filled = st.Chain
			}
			relaying = relaying || w.Kind == RelayStep
			if !yield(w) {
				return
			}
			i += len(w.Steps)
		}
	}
}

// checkKind says whether a step has the fields of the kind that it states.
func (s *Step) checkKind() error {
	switch {
	case !s.Kind.known():
		return fmt.Errorf("unknown %s: a newer release may have made it", s.Kind)
	case s.Kind != FillStep && stepKinds[s.Kind].atomic != (s.Bundle != (common.Hash{})):
		return fmt.Errorf("a %s step with the bundle hash %s", s.Kind, s.Bundle)
	}
	return nil
}

// StatesKinds says whether steps state their kinds in a protocol version.
func StatesKinds(version uint64) bool { return version >= 2 }

// CheckKinds says whether the steps state their kinds as a protocol version asks: none of them, or all.
func (s *Subblock) CheckKinds(version uint64) error {
	for w := range Works(s.Steps) {
		var want StepKind
		if StatesKinds(version) {
			want = w.Kind
		}
		for i := range w.Steps {
			if have := w.Steps[i].Kind; have != want {
				return fmt.Errorf("step %d, a %s, states kind %d: expected %d in protocol version %d", w.First+i, w.Kind, have, want, version)
			}
		}
	}
	return nil
}

// SetKind has steps state their kind, if they do in the protocol version.
func SetKind(steps []Step, kind StepKind, version uint64) {
	if !StatesKinds(version) {
		return
	}
	for i := range steps {
		steps[i].Kind = kind
	}
}
