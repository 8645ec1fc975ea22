package mends

import (
	"errors"
	"reflect"
	"sync"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	opengine "github.com/ethereum-optimism/optimism/op-node/rollup/engine"
	"github.com/ethereum-optimism/optimism/op-service/eth"
	"github.com/ethereum-optimism/optimism/op-supernode/supernode/chain_container"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/wait"
)

// The highest denied height can be read while the list is being written, and is always that of the list.
func TestMaxDeniedHeightWaitsForNothing(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	list, err := chain_container.OpenDenyList(dir)
	require.NoError(t, err)
	// While the disk does not sync, a writer holds this lock.
	writing := (*sync.RWMutex)(reflect.ValueOf(list).Elem().FieldByName("mu").Addr().UnsafePointer())
	wants := func(want uint64) {
		t.Helper()
		writing.Lock()
		defer writing.Unlock()
		told := make(chan uint64, 1)
		go func() {
			height, found, err := list.MaxDeniedHeight()
			if err == nil && found == (height != 0) {
				told <- height
			}
		}()
		require.Equal(t, want, wait.Next(t, told, "an answer while the list is written"))
	}
	deny := func(height, at uint64) {
		t.Helper()
		require.NoError(t, list.Add(height, common.Hash{byte(height)}, at, eth.Bytes32{}, eth.Bytes32{}))
	}

	_, found, err := list.MaxDeniedHeight()
	require.NoError(t, err)
	require.False(t, found)
	wants(0)
	deny(7, 10)
	wants(7)
	deny(9, 20)
	deny(8, 30)
	wants(9)
	_, err = list.PruneAtOrAfterTimestamp(20)
	require.NoError(t, err)
	wants(7)

	require.NoError(t, list.Close())
	list, err = chain_container.OpenDenyList(dir)
	require.NoError(t, err)
	height, _, err := list.MaxDeniedHeight()
	require.NoError(t, err)
	require.EqualValues(t, 7, height)
	require.NoError(t, list.Close())
}

// unreadable is a supernode whose deny list cannot be read.
type unreadable struct{ verified }

func (unreadable) IsDenied(uint64, common.Hash) (bool, error) { return false, errors.New("damaged") }

// Upstream takes an error for "not denied", and makes the block safe.
func TestUnreadableDenyListDerivesNothing(t *testing.T) {
	s := newScene(t, 1)
	genesis := s.head(t)
	c, count := s.supervised(t, unreadable{verified{block: genesis.ID(), asked: new(int)}})
	payload := s.stored(t, genesis, s.transfers(1, 0))
	c.OnEvent(t.Context(), opengine.PayloadProcessEvent{Envelope: payload, Ref: s.ref(t, payload), DerivedFrom: eth.L1BlockRef{Number: 1}})
	require.Zero(t, count.payloads)
	c.OnEvent(t.Context(), opengine.PayloadProcessEvent{Envelope: payload, Ref: s.ref(t, payload)})
	require.Equal(t, 1, count.payloads, "an unsafe block is checked when it is derived")
}
