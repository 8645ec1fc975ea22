package throttle

import (
	"context"
	"crypto/ecdsa"
	"errors"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/log"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/clock"
	opsigner "github.com/ethereum-optimism/optimism/op-service/signer"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// world is an operator of two chains, with their owners.
type world struct {
	*Receiver
	t       *testing.T
	clock   *clock.DeterministicClock
	keys    map[sequence.ChainID]*ecdsa.PrivateKey
	l1      error
	applied []Limits
}

func newKey(t *testing.T) *ecdsa.PrivateKey {
	key, err := crypto.GenerateKey()
	require.NoError(t, err)
	return key
}

func newWorld(t *testing.T) *world {
	w := &world{t: t, clock: clock.NewDeterministicClock(time.Unix(1000, 0)), keys: map[sequence.ChainID]*ecdsa.PrivateKey{901: newKey(t), 902: newKey(t)}}
	w.Receiver = &Receiver{
		Set: common.Hash{1}, Chains: []sequence.ChainID{901, 902}, Clock: w.clock, Log: log.NewLogger(log.DiscardHandler()),
		Owner: func(_ context.Context, chain sequence.ChainID) (common.Address, error) {
			return crypto.PubkeyToAddress(w.keys[chain].PublicKey), w.l1
		},
		Former: func(context.Context, sequence.ChainID, time.Time) (common.Address, time.Time, error) {
			return common.Address{}, time.Time{}, w.l1
		},
		Apply: func(_ context.Context, _ sequence.ChainID, l Limits) error {
			w.applied = append(w.applied, l)
			return nil
		},
	}
	return w
}

// follower is one of chain 901, whose batcher has just set a limit.
func (w *world) follower(node string, key *ecdsa.PrivateKey, tx uint64) *Sender {
	s := &Sender{Set: w.Set, Node: node, Chain: 901, Key: opsigner.NewLocalSigner(key), Clock: w.clock}
	s.Send = func(data []byte) { require.NoError(w.t, w.Take(node, data)) }
	s.Limit(Limits{Tx: tx})
	return s
}

// hears returns what the engine is told after the followers' messages.
func (w *world) hears(followers ...*Sender) ([]Limits, error) {
	w.applied = nil
	for _, f := range followers {
		require.NoError(w.t, f.repeat(w.t.Context()))
	}
	err := w.settle(w.t.Context(), 901)
	return w.applied, err
}

func (w *world) applies(tx uint64, followers ...*Sender) {
	w.t.Helper()
	w.clock.AdvanceTime(repeatEvery)
	applied, _ := w.hears(followers...)
	require.Equal(w.t, []Limits{{Tx: tx}}, applied)
}

func (w *world) refuses(f *Sender) {
	w.t.Helper()
	applied, err := w.hears(f)
	require.ErrorContains(w.t, err, "unsafeBlockSigner")
	require.Empty(w.t, applied)
}

func TestOnlyTheOwnerThrottles(t *testing.T) {
	w := newWorld(t)
	w.refuses(w.follower("stranger", newKey(t), 1))
	w.refuses(w.follower("other owner", w.keys[902], 1))
	replayed := w.follower("thief", w.keys[901], 1)
	replayed.Node = "owner"
	w.refuses(replayed)
	elsewhere := w.follower("owner", w.keys[901], 1)
	elsewhere.Set = common.Hash{2}
	w.refuses(elsewhere)
	w.applies(300, w.follower("owner", w.keys[901], 300), w.follower("other owner", w.keys[902], 1))

	require.ErrorIs(t, w.Take("owner", []byte{1}), ErrMalformed)
	unknown := w.follower("owner", w.keys[901], 1)
	unknown.Chain = 903
	applied, err := w.hears(unknown)
	require.NoError(t, err)
	require.Empty(t, applied, "limits lapse unless they are repeated")
}

func TestNewestWordOfTheBatcherCounts(t *testing.T) {
	w := newWorld(t)
	stale := w.follower("a", w.keys[901], 100)
	w.applies(100, stale)
	fresh := w.follower("b", w.keys[901], 200)
	w.applies(200, stale, fresh)
	w.applies(200, fresh, stale)
	applied, _ := w.hears(stale)
	require.Empty(t, applied)
	w.clock.AdvanceTime(silence)
	w.applies(100, stale)

	silent := &Sender{Clock: w.clock, Send: func([]byte) { t.Error("a follower without a batcher sends") }}
	require.NoError(t, silent.repeat(t.Context()))
}

func TestFollowerTellsItsOwnEngine(t *testing.T) {
	w := newWorld(t)
	f, own := w.follower("a", w.keys[901], 100), Limits{}
	f.Apply = func(_ context.Context, l Limits) { own = l }
	w.applies(100, f)
	require.Equal(t, Limits{Tx: 100}, own)
}

func TestKeyChangesOnL1(t *testing.T) {
	w := newWorld(t)
	old := w.follower("a", w.keys[901], 100)
	w.l1 = errors.New("L1 is gone")
	_, err := w.hears(old)
	require.ErrorIs(t, err, w.l1)
	w.l1 = nil
	w.applies(100, old)
	w.l1 = errors.New("L1 is gone")
	w.clock.AdvanceTime(time.Hour)
	w.applies(100, old)

	w.l1 = nil
	w.keys[901] = newKey(t)
	w.clock.AdvanceTime(ownerEvery)
	w.applies(100, old)
	w.applies(200, w.follower("b", w.keys[901], 200))
	w.clock.AdvanceTime(formerFor)
	w.refuses(old)
}

func TestStartDuringRotation(t *testing.T) {
	w, key := newWorld(t), newKey(t)
	changed, failure := w.clock.Now().Add(-14*time.Minute), errors.New("busy")
	w.Former = func(context.Context, sequence.ChainID, time.Time) (common.Address, time.Time, error) {
		return crypto.PubkeyToAddress(key.PublicKey), changed, failure
	}
	old := w.follower("a", key, 100)
	w.refuses(old)
	failure = nil
	w.clock.AdvanceTime(traceEvery)
	w.applies(100, old)
	w.refuses(w.follower("stranger", newKey(t), 1))
	w.clock.AdvanceTime(6 * time.Minute)
	w.refuses(old) // the restart has not given it more time
}
