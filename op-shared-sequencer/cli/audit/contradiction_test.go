package audit

import (
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/contradiction"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

func TestContradictions(t *testing.T) {
	split := common.Hash{7}
	found := []contradiction.Contradiction{{Chain: chainB, From: 10, To: 12, Split: []contradiction.Bundle{{Hash: split}}}}
	for slots, want := range map[[2]sequence.Slot]bool{{0, 0}: true, {12, 0}: true, {0, 10}: true, {13, 0}: false, {0, 9}: false} {
		r, err := Run(t.Context(), func(func(*ledger.Record, error) bool) {}, Config{From: slots[0], To: slots[1], Contradictions: found})
		require.NoError(t, err)
		var text strings.Builder
		require.NoError(t, r.Write(&text))
		require.Equal(t, want, !r.OK, slots)
		require.Equal(t, want, strings.Contains(text.String(), split.Hex()), slots)
	}
}
