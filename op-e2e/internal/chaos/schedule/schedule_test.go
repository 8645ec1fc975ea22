package schedule

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestDraw(t *testing.T) {
	for _, operators := range []int{1, 4} {
		drawn := map[Kind]bool{}
		overlaps := 0
		const seeds = 300
		for seed := range uint64(seeds) {
			o := Options{Operators: operators, Length: MinLength + time.Duration(seed)*time.Second}
			require.NoError(t, o.Check())
			s := Draw(seed, o)
			require.Equal(t, s, Draw(seed, o), "a seed replays")
			require.NotEmpty(t, s.Faults)
			for i, f := range s.Faults {
				drawn[f.Kind] = true
				require.GreaterOrEqual(t, f.At, time.Duration(0))
				require.LessOrEqual(t, f.At+f.For, o.Length)
				for _, node := range f.Nodes {
					require.Less(t, node, s.Operators+s.Followers)
				}
				for _, later := range s.Faults[i+1:] {
					require.LessOrEqual(t, f.At, later.At)
					require.False(t, f.conflicts(later) || later.conflicts(f), "%v and %v", f, later)
					if later.At < f.At+f.For {
						overlaps++
					}
				}
			}
		}
		require.Greater(t, overlaps, seeds)
		for _, kind := range Kinds() {
			require.Equal(t, !kind.needsSet() || operators > 1, drawn[kind], "%s with %d operators", kind, operators)
		}
	}
}

func TestKindsAreFiltered(t *testing.T) {
	for _, kind := range Kinds() {
		s := Draw(1, Options{Operators: 4, Length: MinLength, Kinds: []Kind{kind}})
		require.NotEmpty(t, s.Faults)
		for _, f := range s.Faults {
			require.Equal(t, kind, f.Kind)
		}
	}
}

func TestBadOptions(t *testing.T) {
	for want, o := range map[string]Options{
		"2 operators: expected 1 or 4": {Operators: 2, Length: MinLength},
		"expected at least 45s":        {Operators: 1, Length: MinLength - 1},
		`fault "flame": expected one`:  {Operators: 1, Length: MinLength, Kinds: []Kind{"flame"}},
		"expected 4 operators":         {Operators: 1, Length: MinLength, Kinds: []Kind{Partition}},
	} {
		require.ErrorContains(t, o.Check(), want)
	}
}

func TestSlowed(t *testing.T) {
	s := Schedule{BlockTimes: map[uint64]uint64{1: 2}, Length: 9, Faults: []Fault{{Kind: SlowChain, At: 1, For: 2, Amount: 600}, {Kind: Reorg, At: 3, Amount: 4}}}
	slow := s.Slowed(3)
	require.Equal(t, Schedule{
		Pace: 3, BlockTimes: map[uint64]uint64{1: 6}, Length: 27, Faults: []Fault{{Kind: SlowChain, At: 3, For: 6, Amount: 1800}, {Kind: Reorg, At: 9, Amount: 4}},
	}, slow)
	require.Equal(t, 3*s.L1BlockTime(), slow.L1BlockTime())
	require.Equal(t, 3*s.Paced(time.Second), slow.Paced(time.Second))
	require.Equal(t, 600, s.Faults[0].Amount)
}

func TestLostMachinesAreApart(t *testing.T) {
	for seed := range uint64(100) {
		require.Len(t, Draw(seed, Options{Operators: 4, Length: MinLength, Kinds: []Kind{Vanish}}).Faults, 1)
	}
}
