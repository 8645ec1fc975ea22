package main

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/log"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/handover"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/handovertest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// branch is a client whose blocks up to a head are safe, and have hashes with a mark.
type branch struct {
	mark byte
	head uint64
}

func (b branch) block(number uint64) handover.Block {
	return handover.Block{Number: number, Hash: common.Hash{b.mark, byte(number)}, Time: number}
}

func (b branch) Call(_ context.Context, result any, _ string, args ...any) error {
	block := b.block(b.head)
	if number, ok := args[0].(hexutil.Uint64); ok {
		block = b.block(uint64(number))
	}
	return json.Unmarshal(fmt.Appendf(nil, `{"number":"%#x","timestamp":"%#x","hash":%q}`, block.Number, block.Time, block.Hash), result)
}

var takingOver = &operators.Genesis{Set: "ours", Chains: []sequence.ChainID{901}}

func standingBy(t *testing.T, client branch) *standby {
	s := &standby{
		log: log.NewLogger(log.DiscardHandler()), dir: handover.Dir(t.TempDir()), identity: handovertest.NewIdentity(t),
		clients: handover.Clients{901: client}, exit: func(error) {},
	}
	s.set.Agreement.Operators, s.set.Agreement.TakeOverFrom = takingOver, strings.Repeat("ab", 20)
	return s
}

func handOverAt(b handover.Block) *handover.Handover {
	return &handover.Handover{Set: takingOver.ID(), Blocks: handover.Blocks{901: b}}
}

func TestOutdatedHandOverLeavesTheNewOne(t *testing.T) {
	client := branch{mark: 1, head: 20}
	s := standingBy(t, client)
	require.NoError(t, s.dir.Receive(handOverAt(client.block(10))))
	newest := handOverAt(client.block(20))
	s.set.Agreement.Peers = []string{handovertest.StandingBy(t, func(string) handover.Greeting {
		if err := s.dir.Receive(newest); err != nil { // take-over runs while the node waits for its peers' answers
			t.Error(err)
		}
		return handover.Greeting{Set: takingOver.ID()}
	})}
	require.ErrorContains(t, s.join(t.Context()), "has gone on after block 10")
	require.NoError(t, s.join(t.Context()), "take-over has said that op-node joins as soon as it has these blocks")
}

func TestLateNodeJoinsAfterAReorg(t *testing.T) {
	s := standingBy(t, branch{mark: 2, head: 30}) // it has derived from L1 what the set has built since
	require.NoError(t, s.dir.Receive(handOverAt(branch{mark: 1}.block(20))))
	s.set.Agreement.Peers = []string{handovertest.Running(t, "ours"), handovertest.Running(t, "ours"), handovertest.Running(t, "ours")}
	require.NoError(t, s.join(t.Context()))
}
