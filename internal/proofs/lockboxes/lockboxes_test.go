package lockboxes

import (
	"context"
	"errors"
	"math/big"
	"os"
	"path/filepath"
	"testing"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-node/rollup"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// portals is an L1 with the lockbox of each chain: 0 for a portal that keeps its ether. Those of other chains do not answer.
// Every chain has a factory of its own.
type portals map[byte]byte

func (p portals) CallContract(_ context.Context, call ethereum.CallMsg, _ *big.Int) ([]byte, error) {
	lockbox, answers := p[call.To[0]]
	switch {
	case !answers:
		return nil, errors.New("L1 is down")
	case string(call.Data) == string(crypto.Keccak256([]byte("ethLockbox()"))[:4]):
		return common.Hash{31: lockbox}.Bytes(), nil
	}
	return common.LeftPadBytes(call.To[:], 32), nil
}

// syncing is an L1 whose node does not have the contracts yet.
type syncing struct{}

func (syncing) CallContract(context.Context, ethereum.CallMsg, *big.Int) ([]byte, error) {
	return nil, nil
}

func setOf(chains ...byte) Set {
	set := Set{}
	for _, id := range chains {
		set[sequence.ChainID(id)] = &rollup.Config{L2ChainID: big.NewInt(int64(id)), DepositContractAddress: common.Address{id}}
	}
	return set
}

func TestHold(t *testing.T) {
	sets, file := []Set{setOf(1, 2), setOf(3, 4), setOf(5)}, filepath.Join(t.TempDir(), "lockboxes.json")
	w := New(sets, file)
	require.NoError(t, w.Load())
	require.Equal(t, ErrUnread, w.Hold(1))
	for _, step := range []struct {
		name          string
		l1            ethereum.ContractCaller
		whole         bool
		first, second error
	}{
		{"L1 has never answered", portals{}, false, ErrUnread, ErrUnread},
		{"its node syncs", syncing{}, false, ErrUnread, ErrUnread},
		{"one portal is missing", portals{1: 7, 3: 7, 4: 7}, false, ErrUnread, nil},
		{"the portals keep their ether", portals{1: 0, 2: 0, 3: 7, 4: 7}, true, ErrSeparate, nil},
		{"L1 is down", portals{}, false, ErrSeparate, nil},
		{"each has a lockbox", portals{1: 7, 2: 8, 3: 7, 4: 7}, true, ErrSeparate, nil},
		{"half of two moves is seen", portals{1: 8, 3: 9}, false, ErrSeparate, nil},
		{"one set shares, and the other parts", portals{1: 8, 2: 8, 3: 9, 4: 7}, true, nil, ErrSeparate},
	} {
		require.Equal(t, step.whole, w.Read(t.Context(), step.l1) == nil, step.name)
		restarted := New(sets, file)
		require.NoError(t, restarted.Load())
		for _, each := range []*Watch{w, restarted} {
			holds := []error{each.Hold(1), each.Hold(2), each.Hold(3), each.Hold(4), each.Hold(5)}
			require.Equal(t, []error{step.first, step.first, step.second, step.second, nil}, holds, step.name)
		}
	}

	grown := New([]Set{setOf(1, 2, 6)}, file)
	require.NoError(t, grown.Load())
	require.Equal(t, ErrUnread, grown.Hold(1), "a chain has joined the set")

	require.NoError(t, os.WriteFile(file, []byte(`{"1":"0x`), 0o600))
	damaged := New(sets, file)
	require.Error(t, damaged.Load())
	require.Equal(t, ErrUnread, damaged.Hold(1))
	require.NoError(t, damaged.Read(t.Context(), portals{1: 8, 2: 8, 3: 8, 4: 8}))
	require.False(t, damaged.HoldsAny())
	require.NoError(t, New(sets, file).Load())
}
