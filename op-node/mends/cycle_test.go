package mends

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/interop/messages"
	"github.com/ethereum-optimism/optimism/op-service/eth"
	"github.com/ethereum-optimism/optimism/op-supernode/supernode/activity/interop"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

const cycleTime = 100

type logPlace struct{ chain, index uint32 }

func (p logPlace) id() eth.ChainID { return eth.ChainIDFromUInt64(uint64(p.chain)) }

// executions has the log of the same timestamp that each executing message names.
type executions map[logPlace]logPlace

func (e executions) replaced() map[eth.ChainID]bool {
	all := map[eth.ChainID]map[uint32]*messages.ExecutingMessage{}
	for at, sent := range e {
		if all[at.id()] == nil {
			all[at.id()] = map[uint32]*messages.ExecutingMessage{}
		}
		all[at.id()][at.index] = &messages.ExecutingMessage{ChainID: sent.id(), LogIdx: sent.index, Timestamp: cycleTime}
	}
	return interop.ChainsOnCycles(cycleTime, all)
}

// needs adds a log, and all that must come before it. Unlike the verifier, it walks over plain logs too.
func (e executions) needs(at logPlace, seen map[logPlace]bool) {
	if seen[at] {
		return
	}
	seen[at] = true
	if at.index > 0 {
		e.needs(logPlace{at.chain, at.index - 1}, seen)
	}
	if sent, ok := e[at]; ok {
		e.needs(sent, seen)
	}
}

func TestOnlyChainsOnCyclesAreReplaced(t *testing.T) {
	one, three := eth.ChainIDFromUInt64(1), eth.ChainIDFromUInt64(3)
	require.Equal(t, map[eth.ChainID]bool{three: true},
		executions{{2, 1}: {2, 0}, {3, 0}: {2, 2}, {3, 1}: {3, 2}}.replaced(), "a cycle depends on chain 2")
	require.Equal(t, map[eth.ChainID]bool{one: true, three: true},
		executions{{1, 0}: {1, 1}, {2, 0}: {1, 1}, {3, 0}: {2, 1}, {3, 1}: {3, 2}}.replaced(), "chain 2 is between two cycles")

	rng := rand.New(rand.NewPCG(uint64(testflags.Seed(t, 1)), 0))
	for range 3000 {
		chains, logs := 1+rng.Uint32N(6), 1+rng.Uint32N(8)
		draw := func() logPlace { return logPlace{rng.Uint32N(chains), rng.Uint32N(logs)} }
		e := executions{}
		for range rng.IntN(14) {
			e[draw()] = draw()
		}
		want := map[eth.ChainID]bool{}
		for at, sent := range e {
			before := map[logPlace]bool{}
			if e.needs(sent, before); before[at] {
				want[at.id()] = true
			}
		}
		require.Equal(t, want, e.replaced(), "%v", e)
	}
}
