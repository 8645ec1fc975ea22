package participant

import (
	"fmt"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/agreed"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

type deafLane struct{ Lane }

func (deafLane) Heard(common.Address, bool, []byte) {}

// One of four operators lacks chain 2, so the last one's list decides.
func TestWhichListsCount(t *testing.T) {
	first, both := []sequence.ChainID{1}, []sequence.ChainID{1, 2}
	g := &operators.Genesis{Set: "test", Chains: both}
	for i := range byte(4) {
		g.Operators = append(g.Operators, operators.Operator{Name: fmt.Sprint(i), Address: common.Address{i + 1}, ConsensusKey: operators.ConsensusKey{i + 1}, Power: 1})
	}
	vote := func(i int, chains []sequence.ChainID) Vote {
		return Vote{agreed.VoterOf(g.Operators[i].ConsensusKey), agreed.Extension{Ready: chains}}
	}
	for name, tt := range map[string]struct {
		list, want []sequence.ChainID
		age        uint64
		gone       bool
	}{
		"of an earlier commit":         {first, first, lifetime, false},
		"it has expired":               {first, both, lifetime + 1, false},
		"its operator is gone":         {both, first, 1, true},
		"it votes through other peers": {both, both, 0, true},
	} {
		s := agreed.Genesis(g)
		p := New(Config{Lane: deafLane{}, Gone: func(common.Address) bool { return tt.gone }}, s)
		p.Hear(vote(3, tt.list))
		s.Height += tt.age
		p.Hear(vote(0, both), vote(1, first), vote(2, both))
		require.Equal(t, tt.want, p.Ready(), name)
	}
}
