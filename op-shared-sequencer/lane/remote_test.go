package lane_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/keys"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// reluctant is a remote key that signs a message at the second attempt.
type reluctant struct {
	keys.Key
	asked map[string]bool
}

func (r reluctant) Sign(message []byte) ([]byte, error) {
	if !r.asked[string(message)] {
		r.asked[string(message)] = true
		return nil, keys.ErrAway
	}
	return r.Key.Sign(message)
}

func TestRemoteOperatorsMakeAKey(t *testing.T) {
	s := newSet(t, 3, func(i int, c *lane.Config) {
		c.Operator, c.EncryptionKey = reluctant{keys.Local(c.Key), map[string]bool{}}, key("encryption", i)
	})
	s.run(24)
	require.NotNil(t, s.state().Newest())
	require.Len(t, s.state().Newest().Holders, 3)
}

// A set whose signers all take only short votes makes its key: by gossip, or in version 2 as each operator leads.
func TestShortVotes(t *testing.T) {
	for version, n := range map[uint64]int{protocol.V2: 7, protocol.V3: 12} {
		s, cut := newSet(t, n), 0
		s.agreeAt(version, true)
		s.says = func(_ int, vote []byte) []byte {
			short := lane.Shorten(vote, 700)
			require.LessOrEqual(t, len(short), 700)
			if len(vote) <= 700 {
				require.Equal(t, vote, short)
			} else {
				cut++
			}
			return short
		}
		for height := range 20 {
			if s.run(1); version == protocol.V2 {
				s.leader = height % n
			}
		}
		require.Positive(t, cut)
		require.NotNil(t, s.state().Newest())
		require.Len(t, s.state().Newest().Holders, n)
	}
}
