package sequence

import (
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// The steps of a bracket, by index. One join follows for each other chain.
const (
	BracketOpen = iota
	BracketUser
	BracketClose
	BracketJoins
)

// Reason is why a transaction's remote calls have aborted, so that it ran alone. It is the leader's word, which nobody verifies.
type Reason struct {
	Chain ChainID // on which they did
	Text  string  // may be empty, and need not be printable
	Data  []byte  // of a revert
}

// MaxReasonBytes bounds a reason's text and data together.
const MaxReasonBytes = 256

// Syncs says whether a transaction of the bundle may call other chains.
func (b *Bundle) Syncs() bool {
	return slices.ContainsFunc(b.Items, func(it BundleItem) bool { return it.Sync })
}

// Version returns the first protocol version that has such a bundle.
func (b *Bundle) Version() uint64 {
	if b.Syncs() {
		return protocol.V3
	}
	return b.Terms.Version()
}

// ChainsOf returns the chains of some steps, in the order in which they first appear.
func ChainsOf(steps []Step) (out []ChainID) {
	for i := range steps {
		if !slices.Contains(out, steps[i].Chain) {
			out = append(out, steps[i].Chain)
		}
	}
	return out
}

// Executions splits the steps of a piece of work into what has one place in the global order, with the index of its first
// step: an intent's carriers, a bracket, or else a single step.
func Executions(steps []Step) iter.Seq2[int, []Step] {
	// Two carriers follow a bracketed transaction. After one that has called nobody there is at most the next open.
	opens := func(i int) bool {
		return i+BracketJoins < len(steps) && steps[i].Carrier && steps[i+BracketUser].Sync && steps[i+BracketClose].Carrier && steps[i+BracketJoins].Carrier
	}
	return func(yield func(int, []Step) bool) {
		for i := 0; i < len(steps); {
			end := i + 1
			if steps[i].Intent() != nil {
				end = len(steps)
			} else if opens(i) {
				for end = i + BracketJoins + 1; end < len(steps) && steps[end].Carrier && !opens(end); {
					end++
				}
			}
			if !yield(i, steps[i:end]) {
				return
			}
			i = end
		}
	}
}

// checkBrackets says whether all carriers of a bundle's steps are in well-formed brackets.
func checkBrackets(run []Step, version uint64) error {
	if !slices.ContainsFunc(run, func(st Step) bool { return st.Sync || st.Carrier || st.Reason != nil }) {
		return nil
	}
	if version < protocol.V3 {
		return fmt.Errorf("transactions that call other chains need protocol version %d", protocol.V3)
	}
	if first := &run[0]; first.Intent() != nil || first.bracketed() && first.isBackrunTarget() {
		return errors.New("an intent, or the transaction that it follows, is bracketed")
	}
	for _, st := range run {
		wrongRelayFlag := st.Sync && st.Relay || st.Carrier && !st.Relay
		if wrongRelayFlag || st.bracketed() && len(st.Transactions) != 1 {
			return errors.New("expected one transaction in each step of a bracket, and only its carriers in relay steps")
		}
	}
	for first, steps := range Executions(run) {
		for _, st := range steps {
			mayHaveReason := version >= protocol.V4 && len(steps) == 1 && st.Sync
			if r := st.Reason; r != nil && (!mayHaveReason || len(r.Text)+len(r.Data) > MaxReasonBytes) {
				return fmt.Errorf("step %d has a reason: expected one of up to %d bytes, for a transaction that ran alone, from protocol version %d on", first, MaxReasonBytes, protocol.V4)
			}
		}
		if !steps[0].Carrier {
			continue
		}
		if home := steps[0].Chain; len(ChainsOf(steps)) != len(steps)-BracketClose || steps[BracketUser].Chain != home || steps[BracketClose].Chain != home {
			return fmt.Errorf("step %d begins no bracket: expected a transaction between two carriers on one chain, then one carrier on each other", first)
		}
	}
	return nil
}

// bracketed says whether a step is a carrier, or a transaction that may have some.
func (s *Step) bracketed() bool { return s.Sync || s.Carrier }

// isBackrunTarget says of a bundle's first step whether it has the transaction that the bundle follows, or pays a rebate for.
func (s *Step) isBackrunTarget() bool { return s.Rebate() > 0 || s.leads() }
