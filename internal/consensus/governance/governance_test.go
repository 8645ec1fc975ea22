package governance

import (
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/agreed"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/gossip"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

type noRegistry struct{ Registry }

func (noRegistry) Follow(common.Address, uint64) {}

// An approval may come before the set has sealed the slot that its expiry is counted from. It waits, and gets only into
// blocks in which it is valid.
func TestExpiryOfApprovals(t *testing.T) {
	const now, week = 1_800_000_000, operators.MaxExpiryAhead
	key, _ := crypto.GenerateKey()
	g := &operators.Genesis{Set: "s", Time: time.Unix(1_700_000_000, 0), Chains: []sequence.ChainID{1}, Operators: []operators.Operator{
		{Name: "a", Address: crypto.PubkeyToAddress(key.PublicKey), ConsensusKey: operators.ConsensusKey{1}, Power: 1}}}
	for name, c := range map[string]struct {
		sealed, expiry sequence.Slot
		refused        error
	}{
		"in a new set":                   {0, now + 3600, nil},
		"a week from the open slot":      {now, now + 2 + week, nil},
		"the latest":                     {now, now + 60 + week, nil},
		"a second later":                 {now, now + 61 + week, operators.ErrExpiry},
		"never":                          {0, 1<<64 - 1, operators.ErrExpiry},
		"expired":                        {now, now - 1, operators.ErrExpiry},
		"by the clock, in a late set":    {now - 2*week, now + 3600, nil},
		"by the slot, in a late set":     {now - 2*week, now - 2*week + 3600, nil},
		"by the slot, with a late clock": {now + week, now + 2*week, nil},
	} {
		for _, change := range []operators.Change{
			{Kind: operators.JoinChain, Chain: 2, Expiry: c.expiry},
			{Kind: operators.Amend, Amendment: operators.Amendment{Revision: 1, Params: protocol.Default(), Force: true}, Expiry: c.expiry},
		} {
			t.Run(name+"/"+change.Kind.String(), func(t *testing.T) {
				s := agreed.Genesis(g)
				pool := New(Config{
					State: func() *agreed.State { return s }, Registry: noRegistry{}, Announced: func() Announcements { return nil },
					Broadcast: func(gossip.Kind, []byte) error { return nil }, Now: func() time.Time { return time.Unix(now, 0) },
				}, s)
				waitingAfter := func(sealed sequence.Slot) int {
					s.Set.Boundary(sealed)
					pool.Advance(s, &agreed.Block{Signed: &operators.SignedSubblock{Subblock: &sequence.Subblock{}}}, &agreed.Effects{})
					return len(pool.changes.all()) + len(pool.Amendments(s.Set, nil))
				}
				proposedIn := func(slot sequence.Slot) bool {
					return pool.Ratification(s, slot) != nil || len(pool.Carry(s, &sequence.Subblock{Slot: slot}, 0)) > 0
				}
				require.Zero(t, waitingAfter(c.sealed))
				signed, err := operators.SignChange(g.ID(), change, key)
				require.NoError(t, err)
				require.ErrorIs(t, pool.Submit(signed), c.refused)
				if c.refused != nil {
					return
				}
				require.Equal(t, 1, waitingAfter(c.sealed))
				first := max(c.sealed, c.expiry-week)
				if first > c.sealed {
					require.False(t, proposedIn(first-1))
				}
				require.True(t, proposedIn(first))
				require.True(t, proposedIn(c.expiry))
				require.False(t, proposedIn(c.expiry+1))
				require.Equal(t, 1, waitingAfter(c.expiry))
				require.Zero(t, waitingAfter(c.expiry+1))
			})
		}
	}
}
