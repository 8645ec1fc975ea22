package readiness

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

type chains = []sequence.ChainID

func TestQuorum(t *testing.T) {
	type operator struct {
		power int64
		ready chains // nil: no report
		age   uint64
		gone  bool
	}
	both, first := operator{power: 1, ready: chains{1, 2}}, operator{power: 1, ready: chains{1}}
	silent := operator{power: 1}
	for name, tt := range map[string]struct {
		operators []operator
		want      chains
	}{
		"no reports":                        {[]operator{silent, silent}, nil},
		"all":                               {[]operator{both, both, both}, chains{1, 2}},
		"exactly two thirds are not enough": {[]operator{first, first, {power: 1, ready: chains{}}}, chains{}},
		"power counts":                      {[]operator{{power: 30, ready: chains{2}}, first, first}, chains{2}},
		"one dead engine, in a bare quorum": {[]operator{both, first, both, silent}, chains{1, 2}},
		"another one, in an earlier commit": {[]operator{both, first, both, {power: 1, ready: chains{1}, age: lifetime}}, chains{1}},
		"that report has expired":           {[]operator{both, first, both, {power: 1, ready: chains{1}, age: lifetime + 1}}, chains{1, 2}},
		"a dead engine and a dead operator": {[]operator{both, first, both, {power: 1, ready: chains{1, 2}, age: 1, gone: true}}, chains{1}},
		"it votes through other peers":      {[]operator{both, first, both, {power: 1, ready: chains{1, 2}, gone: true}}, chains{1, 2}},
	} {
		const height = 100
		var tally Tally[int]
		var voters []Voter[int]
		for i, o := range tt.operators {
			voters = append(voters, Voter[int]{i, o.power, o.gone})
			if o.ready != nil {
				tally.Heard(i, height-o.age, o.ready)
				tally.Heard(i, height-o.age-1, chains{7}) // an older vote comes late
			}
		}
		require.Equal(t, tt.want, tally.Quorum(height, voters), name)
	}
}
