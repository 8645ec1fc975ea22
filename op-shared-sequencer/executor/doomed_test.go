package executor

import (
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/ethereum-optimism/optimism/op-core/interop/messages"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// The model links each block to its parent and to the blocks whose messages it executes.
func TestDoomedAgainstGraph(t *testing.T) {
	type block struct {
		needs []*block
		gone  bool
	}
	var doomed func(*block) bool
	doomed = func(b *block) bool {
		for _, n := range b.needs {
			if n.gone || doomed(n) {
				return true
			}
		}
		return false
	}
	rapid.Check(t, func(t *rapid.T) {
		x := &Executor{dependencies: newDependencies()}
		chains := [][]*block{{{}}, {{}}, {{}}}
		anyChain := rapid.IntRange(0, len(chains)-1)
		t.Repeat(map[string]func(*rapid.T){
			"block": func(t *rapid.T) {
				c, b := anyChain.Draw(t, "chain"), new(block)
				b.needs = append(b.needs, chains[c][len(chains[c])-1])
				var logs []Log
				for _, source := range rapid.SliceOfN(anyChain, 0, 2).Draw(t, "sources") {
					n := rapid.IntRange(0, len(chains[source])-1).Draw(t, "number")
					b.needs = append(b.needs, chains[source][n])
					logs = append(logs, Log{Executes: &messages.ExecutingMessage{ChainID: sequence.ChainID(source).ID(), BlockNum: uint64(n)}})
				}
				x.dependencies.add(sequence.ChainID(c), uint64(len(chains[c])), logs)
				chains[c] = append(chains[c], b)
			},
			"replace": func(t *rapid.T) {
				c := anyChain.Draw(t, "chain")
				from := rapid.IntRange(1, len(chains[c])).Draw(t, "from")
				for _, b := range chains[c][from:] {
					b.gone = true
				}
				chains[c] = chains[c][:from]
				x.Replaced(sequence.ChainID(c), uint64(from))
			},
			"": func(t *rapid.T) {
				for c, blocks := range chains {
					for n, b := range blocks {
						require.Equal(t, doomed(b), x.dependencies.check(sequence.ChainID(c), uint64(n)) != nil, "block %d of chain %d", n, c)
					}
				}
			},
		})
	})
}

// A block may be replaced by one with the same messages. Then what depends on them gets cross-safe after all.
func TestDoomEndsWhenCrossSafe(t *testing.T) {
	x := &Executor{dependencies: newDependencies()}
	x.dependencies.add(902, 7, []Log{{Executes: &messages.ExecutingMessage{ChainID: sequence.ChainID(901).ID(), BlockNum: 5}}})
	x.Replaced(901, 5)
	x.Settled(902, 6)
	require.Equal(t, RuleDoomed, x.dependencies.check(902, 8).rule)
	x.Settled(902, 7)
	require.Nil(t, x.dependencies.check(902, 8))
	require.Empty(t, x.dependencies.of[902])
}
