package bundlepool

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

func TestWaysOfAMeasure(t *testing.T) {
	t.Parallel()
	b, m, other := walletTxBy("alice", 1, 1, now+100), fees.Alone(fees.Measured{}), fees.Alone(fees.Measured{})
	m.Search, other.Search = 7, 8
	for name, arrive := range map[string]func(p *Pool){
		"with its bundle":     func(p *Pool) { must(p.AddMeasured(b, m)) },
		"with its submission": func(p *Pool) { require.NoError(t, p.TakeMeasured(sequence.Submission{Bundle: b}, m)) },
		"later": func(p *Pool) {
			require.Nil(t, add(t, p, b).Measure())
			require.False(t, p.AttachMeasure(b.Hash(), m))
		},
		"with a resend": func(p *Pool) {
			must(p.Add(b))
			must(p.AddMeasured(b, m))
		},
		"before another": func(p *Pool) {
			must(p.AddMeasured(b, m))
			must(p.AddMeasured(b, other))
			require.True(t, p.AttachMeasure(b.Hash(), other))
		},
		"before a failure and a resend": func(p *Pool) {
			must(p.AddMeasured(b, m))
			require.NoError(t, p.Done(b.Hash(), failed(Fail, "no funds")))
			must(p.Add(b))
		},
		"by Measured": func(p *Pool) {
			require.True(t, p.Measured(b.Hash(), m))
			require.False(t, p.Measured(b.Hash(), other))
			must(p.Add(b))
		},
	} {
		p := walletTxPool(Config{})
		arrive(p)
		got := p.Pending(now)[0].Measure()
		require.NotNil(t, got, name)
		require.Equal(t, m.Search, got.Search, name)
	}
}

func TestPoolKeepsNoMeasureWithoutItsBundle(t *testing.T) {
	t.Parallel()
	p, b := walletTxPool(Config{}), walletTxBy("alice", 1, 1, now+100)
	require.False(t, p.AttachMeasure(b.Hash(), fees.Alone(fees.Measured{})))
	require.Nil(t, add(t, p, b).Measure())
}
