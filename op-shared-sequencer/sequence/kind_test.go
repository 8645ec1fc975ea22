package sequence

import (
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"
)

func TestStepKinds(t *testing.T) {
	plain := func(chain ChainID, kind StepKind) Step {
		return Step{Chain: chain, Kind: kind, Transactions: [][]byte{{1}}}
	}
	bundled := func(kind StepKind) Step {
		return Step{Chain: 1, Kind: kind, Bundle: common.Hash{1}, Transactions: [][]byte{{1}}}
	}
	for name, tt := range map[string]struct {
		steps  []Step
		kinds  []StepKind // nil: malformed
		v1, v2 bool
	}{
		"fills":                       {[]Step{plain(1, 0), plain(2, 0)}, []StepKind{FillStep, FillStep}, true, true},
		"inferred":                    {[]Step{bundled(0), bundled(0), plain(1, 0), plain(1, 0), plain(2, 0)}, []StepKind{BundleStep, FillStep, RelayStep, RelayStep}, true, false},
		"stated":                      {[]Step{bundled(2), plain(1, 0), plain(2, 1)}, []StepKind{BundleStep, FillStep, RelayStep}, false, true},
		"stated for half of a bundle": {[]Step{bundled(2), bundled(0)}, []StepKind{BundleStep}, false, false},
		"a fill after a relay":        {[]Step{plain(1, 1), plain(2, 0)}, []StepKind{RelayStep, RelayStep}, false, false},
		"a bundle called a relay":     {steps: []Step{bundled(1)}},
		"a bundle without a hash":     {steps: []Step{plain(1, 2)}},
		"unknown":                     {steps: []Step{plain(1, 200)}},
	} {
		sub, err := DecodeSubblock((&Subblock{Index: 1, Steps: tt.steps, Results: []Result{{Chain: 1}, {Chain: 2}}}).Encode())
		if tt.kinds == nil {
			require.ErrorIs(t, err, ErrMalformed, name)
			continue
		}
		require.NoError(t, err, name)
		require.Equal(t, tt.steps, sub.Steps, name)
		var kinds []StepKind
		for w := range Works(sub.Steps) {
			kinds = append(kinds, w.Kind)
		}
		require.Equal(t, tt.kinds, kinds, name)
		require.Equal(t, tt.v1, sub.CheckKinds(1) == nil, name)
		require.Equal(t, tt.v2, sub.CheckKinds(2) == nil, name)
	}
}
