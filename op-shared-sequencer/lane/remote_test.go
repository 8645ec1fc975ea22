package lane_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/keys"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane"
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
