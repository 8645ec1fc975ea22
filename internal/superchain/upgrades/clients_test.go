package upgrades

import (
	"math/big"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/params"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-node/rollup"
)

func at(t uint64) *Fork { return &Fork{ActivationTime: t} }

func TestOfClient(t *testing.T) {
	r := &rollup.Config{L2ChainID: big.NewInt(901), JovianTime: new(uint64), KarstTime: new(uint64(200)), LagoonTime: new(uint64(400))}
	r.Genesis.L2Time = 100
	for name, tt := range map[string]struct {
		client Schedule
		want   []Risk // with a part of each text
	}{
		"same":           {Schedule{at(200), at(400), at(400)}, nil},
		"syncing":        {Schedule{at(100), at(200), at(400)}, nil},
		"past both":      {Schedule{Current: at(400)}, nil},
		"unknown ahead":  {Schedule{at(200), at(400), at(500)}, []Risk{{Ahead, "an upgrade at 500", 500, 0}}},
		"unknown passed": {Schedule{at(250), at(400), at(400)}, []Risk{{Certain, "an upgrade at 250", 250, 0}}},
		"lacks":          {Schedule{Current: at(200)}, []Risk{{Certain, "--override.interop=400", 400, 0}}},
		"lacks the last": {Schedule{at(0), at(200), at(200)}, []Risk{{Certain, "--override.interop=400", 400, 0}}},
		"postponed":      {Schedule{at(200), at(450), at(450)}, []Risk{{Ahead, "an upgrade at 450", 450, 0}, {Certain, "has lagoon at 400", 400, 0}}},
	} {
		got := tt.client.OfClient(r, time.Unix(300, 0))
		require.Len(t, got, len(tt.want), "%s: %v", name, got)
		for i, want := range tt.want {
			require.Equal(t, want.Level, got[i].Level, name)
			require.Equal(t, want.From, got[i].From, name)
			require.Contains(t, got[i].Text, want.Text, name)
		}
	}
}

func TestClientKeepsACalledOffFork(t *testing.T) {
	r := &rollup.Config{L2ChainID: big.NewInt(901), KarstTime: new(uint64)}
	got := (&Schedule{at(0), at(400), at(400)}).OfClient(r, time.Unix(300, 0))
	require.Len(t, got, 1)
	require.Contains(t, got[0].Text, "If lagoon was called off, start op-geth with --override.interop=18446744073709551615")
	require.Empty(t, (&Schedule{at(0), at(Never), at(Never)}).OfClient(r, time.Unix(300, 0)), "an earlier op-geth reports that time")
}

func TestOfL1(t *testing.T) {
	l1 := params.MainnetChainConfig
	now := time.Unix(int64(*l1.BPO2Time)+1, 0)
	current := &Fork{*l1.BPO2Time, l1.BlobScheduleConfig.BPO2}
	require.Empty(t, (&Schedule{Current: current}).OfL1(10, l1, now))

	got := (&Schedule{current, at(1900000000), at(1900000000)}).OfL1(10, l1, now)
	require.Len(t, got, 1)
	require.Equal(t, Ahead, got[0].Level)
	require.Contains(t, got[0].Text, "L1 has an upgrade at 1900000000")

	got = (&Schedule{Current: &Fork{*l1.BPO2Time, l1.BlobScheduleConfig.BPO1}}).OfL1(10, l1, now)
	require.Len(t, got, 1)
	require.Equal(t, Certain, got[0].Level)
	require.Contains(t, got[0].Text, "another price of blobs")
}

func TestUnknownForkOfL1(t *testing.T) {
	l1, fork := params.MainnetChainConfig, uint64(1900000000)
	for blobs, want := range map[*params.BlobConfig][2]Level{ // before and after it
		l1.BlobScheduleConfig.BPO2: {Possible, Possible}, l1.BlobScheduleConfig.BPO1: {Ahead, Certain}, nil: {Ahead, Certain},
	} {
		for i, now := range []uint64{fork - 1, fork} {
			got := (&Schedule{Current: &Fork{fork, blobs}}).OfL1(10, l1, time.Unix(int64(now), 0))
			require.Len(t, got, 1)
			require.Equal(t, want[i], got[0].Level, got[0].Text)
		}
	}
}
