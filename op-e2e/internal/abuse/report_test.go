package abuse

import (
	"strings"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/history"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/overload"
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
	require.Contains(t, r.Failed(), "flood: 8 encrypted bundles were executed, 0 were refused, and 1 were lost")
	require.Contains(t, r.Failed(), "flood: 0 bundles of newcomers were executed")
}

func TestOnlyAllAtOnceMayRefuse(t *testing.T) {
	fine := Waits{Samples: 9}
	r := Report{BlockTime: 2, Rows: []Row{{
		Abuse: allAtOnce, Plain: fine, Encrypted: fine, Newcomer: fine, Remote: fine, Transaction: fine, NewWallet: Waits{Samples: 7, Refused: 2}, Returning: fine, OptedOut: fine,
	}}}
	require.Empty(t, r.Failed())
	var out strings.Builder
	require.NoError(t, r.Print(&out))
	require.Contains(t, out.String(), "2 of 9 refused")

	r.Rows[0].Returning.Lost = 1
	require.Equal(t, "all at once: 9 remote writes of returning wallets were executed, 0 were refused, and 1 were lost", r.Failed())
	r.Rows[0].Abuse = "simulations"
	require.Contains(t, r.Failed(), "simulations: 7 remote writes of new wallets were executed, 2 were refused")
}

func TestOverloadAndMissingRowsAreJudged(t *testing.T) {
	r := Report{Overload: &overload.Report{Accepted: 5, Lost: 1}, Broken: "op-node has ended"}
	require.Contains(t, r.Failed(), "honest overload: 1 of 5 accepted")
	require.Contains(t, r.Failed(), "op-node has ended")
}

func TestWhatWasAcceptedIsLostAndTheRestRefused(t *testing.T) {
	requests := []history.Request{
		{Kind: history.Encrypted}, {Kind: history.Encrypted}, {Kind: history.Encrypted, Bundle: common.Hash{1}},
		{Kind: history.Remote, Refused: true}, {Kind: history.Remote}, {Kind: history.Remote},
	}
	require.Equal(t, Waits{Refused: 2, Lost: 1}, waits(requests, history.Encrypted, []user{{}}))
	require.Equal(t, Waits{Refused: 1, Lost: 2}, waits(requests, history.Remote, []user{{}}))

	requests[2].Answers = []history.Answer{{At: time.Time{}.Add(time.Minute), State: client.Expired, Reason: "no room"}}
	r := Report{Rows: []Row{{Encrypted: waits(requests, history.Encrypted, []user{{}})}}}
	require.Contains(t, r.Failed(), `1 were lost; the last of those was expired after 60 s, "no room"`)
}

func TestChoose(t *testing.T) {
	for text, want := range map[string]struct {
		alone            int
		atOnce, overload bool
	}{"": {len(abuses), true, true}, "once": {0, true, false}, "failing overload": {2, false, true}, "alone": {len(abuses), false, false}} {
		got, err := choose(strings.Fields(text))
		require.NoError(t, err, text)
		require.Len(t, got.alone, want.alone, text)
		require.Equal(t, want.atOnce, got.atOnce, text)
		require.Equal(t, want.overload, got.overload, text)
	}
	_, err := choose([]string{"failing", "weather"})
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
