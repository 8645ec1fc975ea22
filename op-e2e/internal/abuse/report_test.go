package abuse

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLostBundlesFail(t *testing.T) {
	fine := Waits{Samples: 9}
	r := Report{Rows: []Row{{Abuse: "nothing", Plain: fine, Encrypted: fine, Newcomer: fine, Remote: fine, Transaction: fine, NewWallet: fine, Returning: fine, OptedOut: fine}}}
	require.Empty(t, r.Failed())
	r.Rows[0].SetAside = true
	require.Contains(t, r.Failed(), "nothing: a chain was set aside")
	r.Loss = 1
	require.Contains(t, r.Failed(), "has lost 1 ether")

	r.Rows = append(r.Rows, Row{Abuse: "flood", Plain: fine, Encrypted: Waits{Samples: 8, Lost: 1}})
	require.Contains(t, r.Failed(), "flood: 8 encrypted bundles were executed, and 1 were lost")
	require.Contains(t, r.Failed(), "flood: 0 bundles of newcomers were executed")
}

func TestChoose(t *testing.T) {
	for text, want := range map[string]struct {
		alone  int
		atOnce bool
	}{"": {len(abuses), true}, "at once": {0, true}, "failing": {2, false}} {
		alone, atOnce, err := choose(text)
		require.NoError(t, err, text)
		require.Len(t, alone, want.alone, text)
		require.Equal(t, want.atOnce, atOnce, text)
	}
	_, _, err := choose("weather")
	require.ErrorContains(t, err, allAtOnce)
}

func TestRealProcessesHaveTheirOwnControl(t *testing.T) {
	took := func(milliseconds float64) (w Waits) {
		w.P99 = milliseconds
		return w
	}
	began := []Footprint{{"op-node", 10e6, 20e6, 30e6}}
	r := Report{BlockTime: 1, Rows: []Row{
		{Abuse: quiet, Plain: took(100)},
		{Abuse: quietProcesses, Plain: took(200), Growth: growth(began, []Footprint{{"op-node", 11e6, 18e6, 33e6}})},
		{Abuse: allAtOnce, Plain: took(600), Growth: growth(began, []Footprint{{"op-node", 50e6, 70e6, 90e6}})},
	}}
	var out strings.Builder
	require.NoError(t, r.Print(&out))
	require.Contains(t, out.String(), "600 (3.0×)")
	require.Regexp(t, `op-node +\+40.0 \(\+1.0\) +\+50.0 \(-2.0\) +\+60.0 \(\+3.0\)`, out.String())
}
