package snapshot_test

import (
	"context"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/rlp"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/agreed"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/blockstore"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/snapshot"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/wait"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// writer makes slots of three subblocks, and writes them to a ledger.
type writer struct {
	rotation.Machine
	ledger *ledger.Ledger
	subs   []*sequence.Subblock
}

func (*writer) Due([]sequence.ChainID) time.Time                 { return time.Time{} }
func (*writer) Lead([]sequence.ChainID)                          {}
func (*writer) Ready() []sequence.ChainID                        { return nil }
func (*writer) Agreed() []byte                                   { return nil }
func (*writer) SetChains([]sequence.ChainID) error               { return nil }
func (*writer) Verify(context.Context, *sequence.Subblock) error { return nil }

func (w *writer) Propose(context.Context, []sequence.ChainID) (*sequence.Subblock, error) {
	n := uint64(len(w.subs))
	sub := &sequence.Subblock{Slot: sequence.Slot(1 + n/3), Index: n % 3, Results: []sequence.Result{{Chain: 901}}}
	if n > 0 {
		sub.Parent = w.subs[n-1].Hash()
	}
	switch sub.Index {
	case 0:
		sub.Openings = []sequence.Opening{{Chain: 901, ParentNumber: uint64(sub.Slot)}}
	case 2:
		sub.Seals = []sequence.Seal{{Chain: 901, BlockHash: common.Hash{byte(sub.Slot)}, Number: uint64(sub.Slot)}}
	}
	return sub, nil
}

func (w *writer) Commit(ctx context.Context, sub *sequence.Subblock, agreement []byte) error {
	w.subs = append(w.subs, sub)
	if !sub.Last() {
		return nil
	}
	return w.ledger.Append(ctx, &ledger.Record{Subblocks: w.subs[len(w.subs)-3:], Agreement: agreement, Lane: []byte("lane")})
}

// agreeOnSlots returns what a set of one has stored after at least so many slots.
func agreeOnSlots(t *testing.T, slots uint64) (*operators.Genesis, *ledger.Ledger, *blockstore.Stores) {
	dir := t.TempDir()
	keys, err := cometbft.InitKeys(dir)
	require.NoError(t, err)
	key, _ := crypto.GenerateKey()
	genesis := &operators.Genesis{Set: "test", Time: time.Now().Add(-time.Second).UTC(), Chains: []sequence.ChainID{901}, Operators: []operators.Operator{
		{Name: "a", Address: crypto.PubkeyToAddress(key.PublicKey), ConsensusKey: keys.ConsensusKey, Power: 1},
	}}
	led, err := ledger.Open(t.TempDir(), testflags.Log(t))
	require.NoError(t, err)
	t.Cleanup(func() { led.Close() })
	cfg := cometbft.Config{Dir: dir, Genesis: genesis, OperatorKey: key, Listen: "127.0.0.1:0", Log: testflags.Log(t), Fatal: func(err error) { t.Error(err) }}
	r, err := cometbft.New(cfg, &writer{ledger: led})
	require.NoError(t, err)
	require.NoError(t, r.Start(t.Context()))
	wait.Until(t, func() bool { return r.Height() > 3*slots })
	require.NoError(t, r.Stop(t.Context()))
	stores, err := blockstore.Open(dir, clock.SystemClock)
	require.NoError(t, err)
	t.Cleanup(func() { stores.Close() })
	return genesis, led, stores
}

// Whatever a peer changes or cuts off in its answers is refused, or makes no difference.
func TestDamagedAnswers(t *testing.T) {
	genesis, led, stores := agreeOnSlots(t, 2)
	_, block, err := snapshot.LoadBlock(stores.Database("blockstore"), 6)
	require.NoError(t, err)
	digest, content, err := snapshot.ReadPage(led, 1, 6)
	require.NoError(t, err)
	require.LessOrEqual(t, uint64(len(content)), digest.Limit)
	records, err := snapshot.DecodePage(content, digest.Hash, agreed.NewAuditor(genesis))
	require.NoError(t, err)
	good, err := snapshot.NewCheckpoint(records[1].Agreement, block)
	require.NoError(t, err)
	_, err = snapshot.NewCheckpoint(records[0].Agreement, block)
	require.ErrorContains(t, err, "agreed is")

	rng := rand.New(rand.NewPCG(1, 2))
	damage := func(data []byte, try func(damaged []byte)) {
		for i := 0; i < len(data); i += 1 + rng.IntN(4) {
			try(data[:i])
			flipped := slices.Clone(data)
			flipped[i] ^= 1 << rng.IntN(8)
			try(flipped)
		}
	}
	damage(content, func(damaged []byte) {
		if got, err := snapshot.DecodePage(damaged, digest.Hash, agreed.NewAuditor(genesis)); err == nil {
			require.Equal(t, records, got)
		}
	})
	damage(block, func(damaged []byte) {
		if got, err := snapshot.NewCheckpoint(records[1].Agreement, damaged); err == nil {
			require.Equal(t, good.Parts(), got.Parts())
			require.Equal(t, good.Votes(), got.Votes())
		}
	})
}

func TestPruned(t *testing.T) {
	says := func(bases ...uint64) bool {
		var answers [][]byte
		for _, base := range bases {
			answers = append(answers, rlp.AppendUint64(nil, base))
		}
		return snapshot.Pruned(10, answers)
	}
	require.False(t, says())
	require.False(t, says(10, 10, 999))
	require.True(t, says(11, 11, 0))
}
