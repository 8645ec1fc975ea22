// Package stretch joins a chain's steps, so that a voter runs many in one call to its engine.
//
// An engine's answers do not depend on how its transactions are split into calls. So a stretch ends only where the rules have to
// read the state between two steps. What they read before a later step of a stretch is the same before its first one.
package stretch

import (
	"iter"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// MostBundled is how many transactions of bundles are joined at most. op-geth may answer a longer list without all return data, which
// shows what carriers have repaid. It also keeps such a call as short as those by which a client's speed is judged.
const MostBundled = 7

// Stretch is a run of one chain's steps.
type Stretch struct {
	// Joined is the first step, with the transactions of all.
	Joined sequence.Step
	// Steps are their indexes in the subblock.
	Steps []int
}

// Split returns the stretches of a chain's well-formed steps, from an index on.
func Split(steps []sequence.Step, chain sequence.ChainID, from int) (all []Stretch) {
	readsBefore := reads(steps)
	for i := from; i < len(steps); i++ {
		st, last := steps[i], len(all)-1
		if st.Chain != chain {
			continue
		}
		if last >= 0 && !readsBefore[i] && all[last].takes(st) {
			all[last].Joined.Transactions = append(all[last].Joined.Transactions, st.Transactions...)
			all[last].Steps = append(all[last].Steps, i)
			continue
		}
		st.Transactions = slices.Clone(st.Transactions)
		all = append(all, Stretch{Joined: st, Steps: []int{i}})
	}
	return all
}

func (s *Stretch) takes(next sequence.Step) bool {
	switch {
	case isBundled(next) != isBundled(s.Joined): // plain transactions are timed apart
		return false
	case next.Rebate() > 0: // an engine takes one only for the first transaction of a call
		return false
	case isBundled(next):
		return len(s.Joined.Transactions)+len(next.Transactions) <= MostBundled
	}
	return true
}

func isBundled(st sequence.Step) bool { return st.Bundle != (common.Hash{}) }

// reads marks the steps before which the state is read that the steps before them may have changed.
func reads(steps []sequence.Step) map[int]bool {
	before := map[int]bool{}
	for i, unknown := range Closers(steps) {
		before[i] = unknown
	}
	for w := range sequence.Works(steps) {
		terms := w.Steps[0].Terms
		for i, st := range w.Steps {
			if terms != nil && slices.ContainsFunc(terms.Conditions, func(c sequence.Condition) bool { return c.Chain == st.Chain }) {
				before[w.First+i] = true
			}
		}
	}
	return before
}

// Closers yields the index of each step that closes a bracket. Its sender must have no code.
//
// An account that signs gets code only by an authorization (EIP-7702). So what was read of accounts at the chain's last closer
// still holds, unless the second value is true: there was no such closer, or there has been an authorization since.
func Closers(steps []sequence.Step) iter.Seq2[int, bool] {
	return func(yield func(int, bool) bool) {
		known := map[sequence.ChainID]bool{}
		for w := range sequence.Works(steps) {
			for first, execution := range sequence.Executions(w.Steps) {
				for i, st := range execution {
					if execution[0].Carrier && i == sequence.BracketClose {
						if !yield(w.First+first+i, !known[st.Chain]) {
							return
						}
						known[st.Chain] = true
					}
					if slices.ContainsFunc(st.Transactions, authorizes) {
						known[st.Chain] = false
					}
				}
			}
		}
	}
}

func authorizes(tx []byte) bool { return len(tx) > 0 && tx[0] == types.SetCodeTxType }
