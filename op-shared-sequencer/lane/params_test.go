package lane_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

func (s *set) agreeOn(encrypted bool) { s.agreeAt(protocol.V2, encrypted) }

func (s *set) agreeAt(version uint64, encrypted bool) {
	p := protocol.Default()
	p.Version, p.Encrypted = version, encrypted
	s.version = p.Version
	for _, l := range s.lanes {
		l.SetParams(p)
	}
}

// An operator that asked for the lane and then stopped may come back with a release that lacks it.
func TestConsentExpires(t *testing.T) {
	s := newSet(t, 4)
	all := s.lanes
	s.commit(s.empty())
	s.lanes = all[:3]
	for range 11 {
		s.commit(s.empty())
	}
	start := s.empty()
	start.Lane = new(sequence.Lane)
	s.refuses(start, "have not asked")
	_, _, err := s.lanes[0].Key()
	require.ErrorContains(t, err, s.members[3].Address.String()[2:8])
	s.lanes[1].Heard(s.members[3].Address, true, nil)
	s.accepts(start)
}

func TestParameterReplacesTheFlag(t *testing.T) {
	s := newSet(t, 4, func(i int, c *lane.Config) { c.Enabled = i == 1 })
	s.agreeOn(false)
	start := s.empty()
	start.Lane = new(sequence.Lane)
	s.refuses(start, "bundles.encrypted is false")
	s.agreeOn(true)
	s.run(12)
	listed := s.add(s.sealed())
	s.run(1)
	late := s.sealed()
	s.add(late)

	s.agreeOn(false)
	_, err := s.lanes[1].Add(s.sealed())
	require.ErrorIs(t, err, lane.ErrOff)
	sub := s.propose(0)
	require.Nil(t, sub.Lane)
	sub.Lane = &sequence.Lane{Listed: [][]byte{late}}
	s.refuses(sub, "bundles.encrypted is false")
	s.run(2)
	require.Equal(t, listed, s.last.Steps[0].Bundle, "what has its place still runs")
}
