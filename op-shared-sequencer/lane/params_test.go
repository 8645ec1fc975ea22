package lane_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/envelope"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane/lanetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

func (s *set) agreeOn(encrypted bool) {
	p := protocol.Default()
	p.Encrypted = encrypted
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

func TestAgreedWaste(t *testing.T) {
	s := keyed(t, 4)
	s.agreeOn(true)
	s.lanes[1].Wasted(time.Hour) // no vote depends on it
	for s.state().WastedGas <= lane.MaxWastedGas+lane.ForgivenGas {
		for range lane.MaxSlotGas / envelope.MaxGas {
			b := s.bundle()
			h := lanetest.Header(s.state(), b)
			h.Gas = envelope.MaxGas
			s.add(lanetest.SealAs(s.state(), h, []byte("rubbish"), key("sender", s.sent)))
		}
		s.run(1)
	}
	s.restore(s.state())
	honest := s.sealed()
	s.add(honest)
	for s.state().WastedGas > lane.MaxWastedGas+lane.ForgivenGas {
		sub := s.propose(0)
		if sub.Lane == nil {
			sub.Lane = new(sequence.Lane)
		}
		require.Empty(t, sub.Lane.Listed)
		sub.Lane.Listed = [][]byte{honest}
		s.refuses(sub, "envelopes that did not run")
		s.run(1)
	}
	s.run(1)
	require.Contains(t, s.last.Lane.Listed, honest)
}
