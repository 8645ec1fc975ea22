package handover

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/bubble"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/solo"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

var set = &operators.Genesis{Set: "ours", Chains: []sequence.ChainID{901, 902}}

func blockAt(number uint64) Block {
	return Block{Number: number, Hash: common.Hash{1, byte(number >> 8), byte(number)}, Time: number}
}

// sequencer makes slots of three subblocks. A sealed block becomes the head after a delay.
type sequencer struct {
	rotation.Machine
	mu            sync.Mutex
	sealed, index uint64
	delivered     time.Time
}

func (s *sequencer) Next(ctx context.Context) error {
	return clock.SystemClock.SleepCtx(ctx, 330*time.Millisecond)
}

func (s *sequencer) Propose(context.Context, []sequence.ChainID) (*sequence.Subblock, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.index < 2 {
		return &sequence.Subblock{}, nil
	}
	return &sequence.Subblock{Seals: []sequence.Seal{{Chain: 901}}}, nil
}

func (s *sequencer) Commit(_ context.Context, sub *sequence.Subblock, _ []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.index++
	if sub.Last() {
		s.sealed, s.index, s.delivered = s.sealed+1, 0, time.Now().Add(200*time.Millisecond)
	}
	return nil
}

func (s *sequencer) heads() Blocks {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Now().Before(s.delivered) {
		return nil
	}
	return Blocks{901: blockAt(s.sealed)}
}

func (s *sequencer) state() (sealed, index uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.sealed, s.index
}

// Whenever the operator asks, withdraws and restarts: the stated blocks are the last ones, and no subblock follows them.
func TestNothingFollowsTheLastBlocks(t *testing.T) {
	for seed := range uint64(5) {
		dir := Dir(t.TempDir())
		bubble.Test(t, func(t *testing.T) {
			draw, s := rand.New(rand.NewPCG(seed, 0)), new(sequencer)
			start := func() *solo.Rotation {
				gate := Gate{Dir: dir, Heads: s.heads, Clock: clock.SystemClock, Log: testflags.Log(t)}
				r := solo.New(gate.Around(s), clock.SystemClock, gate.Log)
				require.NoError(t, r.Start(t.Context()))
				return r
			}
			idle := func() { time.Sleep(time.Duration(draw.IntN(2000)) * time.Millisecond) }
			r := start()
			for range 6 {
				idle()
				require.NoError(t, dir.RequestStop())
				var last Blocks
				for last == nil {
					var err error
					last, err = dir.Last()
					require.NoError(t, err)
					time.Sleep(7 * time.Millisecond)
				}
				if draw.IntN(2) == 0 {
					require.NoError(t, r.Stop(t.Context()))
					r = start()
				}
				time.Sleep(3 * time.Second)
				sealed, index := s.state()
				require.Equal(t, Blocks{901: blockAt(sealed)}, last, "seed %d", seed)
				require.Zero(t, index, "seed %d", seed)
				require.NoError(t, dir.Withdraw())
			}
			before, _ := s.state()
			time.Sleep(2 * time.Second)
			after, _ := s.state()
			require.Greater(t, after, before)
			require.NoError(t, r.Stop(t.Context()))
		})
	}
}

func TestPast(t *testing.T) {
	dir := Dir(t.TempDir())
	past := func(id common.Hash) Past {
		p, err := dir.Past(id)
		require.NoError(t, err)
		return p
	}
	require.Equal(t, Followed, past(set.ID()))
	led, err := ledger.OpenContext(t.Context(), dir.path(ledgerDir), testflags.Log(t))
	require.NoError(t, err)
	require.Equal(t, Followed, past(set.ID()))
	require.NoError(t, led.Append(t.Context(), &ledger.Record{Subblocks: []*sequence.Subblock{{
		Slot: 1, Openings: []sequence.Opening{{Chain: 901}}, Results: []sequence.Result{{Chain: 901}},
		Seals: []sequence.Seal{{Chain: 901, BlockHash: common.Hash{1}, Number: 1}},
	}}}))
	require.Equal(t, SequencedAlone, past(set.ID()))
	require.NoError(t, led.Close())

	require.NoError(t, dir.RequestStop())
	require.NoError(t, dir.Leave())
	require.FileExists(t, dir.path(stopFile), "a leave-set that was left in the settings does not undo a stop")

	require.NoError(t, dir.Begin(&Handover{Set: set.ID()}))
	require.Equal(t, Joined, past(set.ID()))
	require.Equal(t, Followed, past(common.Hash{7}))
	kept, err := filepath.Glob(dir.path("ledger-before-*/*"))
	require.NoError(t, err)
	require.NotEmpty(t, kept)

	require.NoError(t, dir.Leave())
	require.NoFileExists(t, dir.path(stopFile))

	require.NoError(t, os.WriteFile(dir.path(stopFile), []byte("{"), 0o600))
	require.ErrorContains(t, Gate{Dir: dir}.hold(t.Context()), "is damaged", "unknown is not no")
}

func TestLeaveEndsTheStopAfterAJoinBySnapshot(t *testing.T) {
	dir := Dir(t.TempDir())
	require.NoError(t, dir.RequestStop())

	// A fetch swaps the ledger and the consensus data, and leaves the other files.
	led, err := ledger.OpenContext(t.Context(), dir.path(ledgerDir), testflags.Log(t))
	require.NoError(t, err)
	defer led.Close() // op-node has it open when it leaves
	require.NoError(t, led.Append(t.Context(), &ledger.Record{Agreement: []byte("votes"), Subblocks: []*sequence.Subblock{{
		Slot: 1, Openings: []sequence.Opening{{Chain: 901}}, Results: []sequence.Result{{Chain: 901}},
		Seals: []sequence.Seal{{Chain: 901, BlockHash: common.Hash{1}, Number: 1}},
	}}}))

	require.NoError(t, dir.Leave())
	stopped, err := dir.StopRequested()
	require.NoError(t, err)
	require.False(t, stopped, "the Gate holds the operator that has left its set")
}

// chain is a client with these blocks, from number 0 on.
type chain []Block

func (c chain) Call(_ context.Context, result any, _ string, args ...any) error {
	b := c[len(c)-1]
	if number, ok := args[0].(hexutil.Uint64); ok {
		b = c[number]
	}
	return json.Unmarshal(fmt.Appendf(nil, `{"number":"%#x","timestamp":"%#x","hash":%q}`, b.Number, b.Time, b.Hash), result)
}

// derived is a client whose blocks up to a number are safe.
type derived struct {
	chain
	safe int
}

func (d derived) Call(ctx context.Context, result any, method string, args ...any) error {
	if args[0] == "safe" {
		return d.chain[:d.safe+1].Call(ctx, result, method, args...)
	}
	return d.chain.Call(ctx, result, method, args...)
}

func TestAwaited(t *testing.T) {
	h := &Handover{Blocks: Blocks{901: blockAt(1), 902: blockAt(1)}}
	at, apart := chain{blockAt(0), blockAt(1)}, chain{blockAt(0), {Number: 1, Hash: common.Hash{9}}, blockAt(2)}
	for _, c := range []struct {
		second  Client
		setRuns bool
		awaited string
	}{
		{at, false, ""},
		{at[:1], true, "has not arrived"},
		{derived{apart[:2], 0}, true, "waits until L1 has one of them"},
		{derived{apart, 0}, true, "waits until L1 has one of them"},
		{derived{apart, 1}, false, "another block 1 on L1"},
		{derived{apart, 1}, true, ""},
		{append(at, blockAt(2)), false, "has gone on"},
		{append(at, blockAt(2)), true, ""},
	} {
		err := Clients{901: at, 902: c.second}.Awaited(t.Context(), h, func() bool { return c.setRuns })
		if c.awaited == "" {
			require.NoError(t, err)
		} else {
			require.ErrorContains(t, err, c.awaited)
		}
	}
}

func TestDecode(t *testing.T) {
	encode := func(id common.Hash, chains ...sequence.ChainID) string {
		h := Handover{Set: id, Blocks: Blocks{}}
		for _, chain := range chains {
			h.Blocks[chain] = blockAt(1)
		}
		data, err := json.Marshal(h)
		require.NoError(t, err)
		return string(data)
	}
	_, err := Decode([]byte(encode(set.ID(), 901, 902)), set)
	require.NoError(t, err)
	for text, want := range map[string]string{
		"": "expected what hand-over printed", "{}": "names no set", `{"peer":"a"}`: "expected what hand-over printed",
		encode(common.Hash{1}, 901, 902): "same genesis file", encode(set.ID(), 901): "no block of chain 902",
		encode(set.ID(), 901, 902, 903): "would get no more blocks",
	} {
		_, err := Decode([]byte(text), set)
		require.ErrorContains(t, err, want, text)
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(fmt.Appendf(nil, `{"set":%q,"blocks":{"901":{"hash":%[1]q},"902":{"number":1,"hash":%[1]q}}}`, set.ID()))
	f.Fuzz(func(t *testing.T, data []byte) {
		if h, err := Decode(data, set); err == nil {
			require.Equal(t, set.Chains, h.Blocks.Chains())
		}
	})
}
