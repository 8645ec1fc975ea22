package bundlegossip

import (
	"bytes"
	"slices"
	"testing"

	"github.com/ethereum/go-ethereum/rlp"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/gossip"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
)

// sendSketched returns an operator's messages for a wallet transaction with a sketch.
func sendSketched(t *testing.T, sketch []byte) (sent [][]byte) {
	walletTx := bundlepool.WalletTxBundle(901, testBundle(0, 0).Items[0].Transaction, testSlot)
	m := fees.Alone(fees.Measured{Chain: 901}).WithSketch(sketch)
	_, err := (&Sender{Pool: sharingPool(), Others: &network{&sent, nil}}).AddMeasured(walletTx, m)
	require.NoError(t, err)
	return sent
}

func TestSketchesReachTheirBundlesInAnyOrder(t *testing.T) {
	const sketch, measure, submission = 0, 1, 2
	content := bytes.Repeat([]byte{7}, fees.MaxSketchBytes)
	sent := sendSketched(t, content)
	for _, order := range [][]int{{0, 1, 2}, {0, 2, 1}, {1, 0, 2}, {1, 2, 0}, {2, 0, 1}, {2, 1, 0}} {
		pool := sharingPool()
		peer := attached(pool)
		for _, i := range order {
			take := peer.OnMeasure
			if i == submission {
				take = peer.OnSubmission
			}
			require.NoError(t, take(sent[i]), "each is passed on, in the order %d", order)
		}
		require.ErrorIs(t, peer.OnMeasure(sendSketched(t, []byte{8})[sketch]), cometbft.ErrKnown)
		require.Equal(t, content, pool.Pending(testSlot)[0].Measure().Sketch, order)
		require.Equal(t, sent[measure:submission], peer.Measures())
	}
}

// Earlier releases disconnect from a peer whose measure has another field, and drop a kind that they do not know.
func TestASketchLeavesTheOtherMessagesAsTheyWere(t *testing.T) {
	with, without := sendSketched(t, []byte{7}), sendSketched(t, nil)
	require.Equal(t, without, with[1:])
	require.Equal(t, gossip.Sketch, gossip.KindOfMeasure(with[0]))
	require.Equal(t, gossip.Measure, gossip.KindOfMeasure(with[1]))
	var fields struct {
		Bundle  [32]byte
		Measure [4]rlp.RawValue
	}
	require.NoError(t, rlp.DecodeBytes(with[1], &fields))
}

func TestSketchesThatAreNotPassedOn(t *testing.T) {
	rows := gossip.MeasureRows(attached(sharingPool()).OnMeasure, nil)
	takeAs := func(kind gossip.Kind, data []byte) error {
		return rows[slices.IndexFunc(rows, func(r gossip.Row) bool { return r.Kind == kind })].Handle(nil, data)
	}
	sent := sendSketched(t, []byte{7})
	require.ErrorIs(t, takeAs(gossip.Measure, sent[0]), gossip.ErrGarbage, "or an older peer would blame this node for it")
	for name, data := range map[string][]byte{
		"empty":          nil,
		"without calls":  sent[0][:33],
		"too long":       sendSketched(t, make([]byte, fees.MaxSketchBytes+1))[0],
		"a later format": append([]byte{2}, sent[0][1:]...),
		"a measure":      sent[1],
	} {
		require.ErrorIs(t, takeAs(gossip.Sketch, data), gossip.ErrNotNow, name)
	}
	require.NoError(t, takeAs(gossip.Sketch, sent[0]))
}
