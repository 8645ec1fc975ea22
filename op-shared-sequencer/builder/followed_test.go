package builder

import (
	"errors"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// All operators accept a bundle that follows a transaction exactly where that is before it in the block of its first
// chain, whatever subblock or step of the slot has it.
func TestCheckFollowed(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		chains := rapid.SampledFrom([]sequence.ChainID{chainA, chainB})
		followed := []byte("followed")
		earlier := new(sequence.Contents)
		before := map[sequence.ChainID]bool{} // the chains that have the transaction so far
		bad := false
		last := rapid.IntRange(0, 3).Draw(t, "subblocks before")
		for index := range last + 1 {
			sub := &sequence.Subblock{Index: uint64(index)}
			if index == 0 && rapid.Bool().Draw(t, "forced") {
				sub.Openings = []sequence.Opening{{Chain: chainB, Deposits: [][]byte{followed}}}
				before[chainB] = true
			}
			for n := range rapid.IntRange(0, 5).Draw(t, "steps") {
				chain := chains.Draw(t, "chain")
				st := sequence.Step{Chain: chain, Transactions: [][]byte{{byte(index), byte(n)}}}
				switch rapid.IntRange(0, 3).Draw(t, "kind") {
				case 0:
					st.Transactions = append(st.Transactions, followed)
					before[chain] = true
				case 1, 2:
					st.Bundle, st.Terms = common.Hash{byte(index), byte(n), 1}, &sequence.Terms{Follows: crypto.Keccak256Hash(followed)}
					if rapid.Bool().Draw(t, "led") {
						lead := st
						lead.Transactions, lead.MayRevert, st.Terms = [][]byte{followed}, true, nil
						sub.Steps = append(sub.Steps, lead)
						before[chain] = true
					}
					bad = bad || index == last && !before[chain]
				}
				sub.Steps = append(sub.Steps, st)
			}
			earlier.Open(sub.Openings...)
			if index < last {
				earlier.Run(sub.Steps...)
				continue
			}
			v := &Review{Steps: sub.Steps, Followers: true, Contents: func() *sequence.Contents { return earlier }}
			var err error
			for w := range sequence.Works(sub.Steps) {
				err = errors.Join(err, v.checkFollowed(w))
			}
			if bad {
				require.ErrorIs(t, err, ErrFollows)
			} else {
				require.NoError(t, err)
			}
		}
	})
}
