package stake

import (
	"context"
	"errors"
	"math/big"
	"strings"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

type listedEntry struct {
	Signer       common.Address
	Power, Chain uint64
	ConsensusKey [32]byte
	Name, Node   string
}

// listing is an L1 with a registry, of whose entries only some are final. final below 0: not even its deployment is.
type listing struct {
	set    common.Hash
	all    []listedEntry
	final  int
	down   bool
	second bool
	calls  int
}

func (l *listing) CallContract(_ context.Context, call ethereum.CallMsg, block *big.Int) ([]byte, error) {
	l.calls++
	visible := l.all
	if block != nil && block.Int64() == int64(rpc.FinalizedBlockNumber) {
		if l.final < 0 {
			return nil, nil
		}
		visible = l.all[:l.final]
	}
	var from, most uint64
	switch {
	case l.down:
		return nil, errors.New("down")
	case funcSetID.DecodeArgs(call.Data) == nil:
		return l.set[:], nil
	case funcTerms.DecodeArgs(call.Data) == nil && l.second:
		return make([]byte, 6*common.HashLength), nil
	case funcTerms.DecodeArgs(call.Data) == nil:
		return make([]byte, 5*common.HashLength), nil
	case funcEntries.DecodeArgs(call.Data, &from, &most) == nil:
		return funcEntries.Returns.Pack(visible[from:min(from+most, uint64(len(visible)))])
	}
	return funcEntryCount.Returns.Pack(uint64(len(visible)))
}

func TestWatch(t *testing.T) {
	registry, l1 := common.Address{1}, &listing{set: common.Hash{2}, final: -1}
	for i := range uint64(100) {
		l1.all = append(l1.all, listedEntry{Power: i, Name: "n", Node: "id@host"})
	}
	l1.all[1].Name, l1.all[1].Node = strings.Repeat("n", 51), "id@\nhost"
	now := clock.NewDeterministicClock(time.Unix(0, 0))
	w := NewWatch(WatchConfig{Set: l1.set, Params: func() protocol.Params { return protocol.Params{Registry: registry} }, Clock: now, Interval: time.Second})
	read := func() error { return w.read(t.Context(), l1) }
	has := func(from uint64, final, settled int) []operators.Entry {
		t.Helper()
		entries, n := w.Final(registry, from)
		require.Len(t, entries, final)
		require.Equal(t, settled, n)
		for i, e := range entries {
			require.Equal(t, from+uint64(i), e.Operator.Power)
		}
		return entries
	}

	require.NoError(t, read())
	require.Zero(t, l1.calls, "a set without a registry does not ask L1")
	w.Follow(registry, 0)
	require.NoError(t, read())
	has(0, 0, 0)

	l1.final = 2
	require.NoError(t, read())
	require.Equal(t, operators.Entry{Operator: operators.Operator{Power: 1}}, has(0, 2, 0)[1])
	now.AdvanceTime(2 * time.Second)
	l1.final = 100
	require.NoError(t, read())
	has(0, operators.MaxUpdateEntries, 2)
	require.EqualValues(t, 100, w.Count())

	l1.down = true
	require.ErrorContains(t, read(), "down")
	w.Follow(registry, 1)
	has(0, 0, 0)
	has(1, operators.MaxUpdateEntries-1, 1)
	w.Follow(registry, 90) // others have agreed on more than this node has read
	has(90, 0, 0)
	l1.down = false
	require.NoError(t, read())
	has(90, 10, 0)

	w.Follow(common.Address{3}, 0)
	l1.set[0]++
	registry = common.Address{3}
	require.ErrorIs(t, read(), ErrOtherSet)
	has(0, 0, 0)
}

// An earlier release let a set adopt a registry as the other version.
func TestNoEntryIsTakenAsTheWrongVersion(t *testing.T) {
	for right, wrong := range map[uint64]uint64{0: protocol.RegistryV2, protocol.RegistryV2: 0} {
		l1 := &listing{all: make([]listedEntry, 2), final: 2, second: right == protocol.RegistryV2}
		params := protocol.Params{Registry: common.Address{1}}
		w := NewWatch(WatchConfig{Params: func() protocol.Params { return params }, Clock: clock.SystemClock})
		w.Follow(params.Registry, 0)
		for _, version := range []uint64{wrong, right, wrong, right} {
			params.RegistryVersion = version
			err := w.read(t.Context(), l1)
			entries, _ := w.Final(params.Registry, 0)
			if version == right {
				require.NoError(t, err)
				require.Len(t, entries, 2)
			} else {
				require.ErrorIs(t, err, ErrOtherVersion)
				require.Empty(t, entries)
			}
		}
	}
}
