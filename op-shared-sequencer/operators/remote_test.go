package operators

import (
	"testing"

	"github.com/ethereum/go-ethereum/rlp"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/keys"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// lossy is a remote key whose answers may get lost.
type lossy struct {
	keys.Key
	lost   bool
	signed map[string]bool
}

func (l *lossy) Sign(message []byte) ([]byte, error) {
	l.signed[string(message)] = true
	if l.lost {
		return nil, keys.ErrAway
	}
	return l.Key.Sign(message)
}

// A remote signer never sees two subblocks for one height and view, even if its answer is lost and the node restarts.
func TestLostAnswers(t *testing.T) {
	disk, key := newDisk(1), &lossy{keys.Local(testKey(0)), true, map[string]bool{}}
	restarted := func() *Signer {
		s, err := openSigner(disk, "signer", key, testSetID)
		require.NoError(t, err)
		return s
	}
	_, err := restarted().Sign(1, testSubblock(1, 1))
	require.ErrorIs(t, err, keys.ErrAway)
	key.lost = false
	signed, err := restarted().Sign(1, testSubblock(1, 2))
	require.NoError(t, err)
	require.Equal(t, testSubblock(1, 1).Hash(), signed.Hash())
	leader, err := signed.Leader(testSetID)
	require.NoError(t, err)
	require.Equal(t, testAddress(0), leader)

	key.lost = true
	for seed, want := range []error{keys.ErrAway, ErrStale} {
		sub := testSubblock(1, byte(seed))
		sub.Version, sub.Steps = protocol.V2, nil
		sub.Parent[0] = byte(seed)
		_, err = restarted().SignRound(2, 0, sub)
		require.ErrorIs(t, err, want)
	}
	require.Len(t, key.signed, 2)
}

// Earlier releases refuse a fifth field, also an empty one.
func TestClaimHasOneEncoding(t *testing.T) {
	c := follow(t, 1).claim(0)
	long := mustEncode([]any{c.Address, c.Height, c.Signature, c.Consensus, ""})
	_, err := DecodeClaim(long)
	require.ErrorIs(t, err, ErrMalformed)
	_, err = DecodeUpdate(append([]byte{updatePrefix}, mustEncode([]any{uint64(0), []Entry{}, []rlp.RawValue{long}})...))
	require.ErrorIs(t, err, ErrMalformed)
}
