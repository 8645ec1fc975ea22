package schedule

import (
	"maps"
	"os"
	"path/filepath"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/ethereum-optimism/optimism/op-core/forks"
	"github.com/ethereum-optimism/optimism/op-node/rollup"
	"github.com/ethereum-optimism/optimism/op-node/rollup/derive"
)

const genesis = 100

// world has a block each second. The client's blocks were made under one schedule, and the set's under another.
type world struct {
	client, set    Schedule // nil: there is no set
	head, setsHead uint64
	// ledger is the newest of the client's blocks that the ledger holds too.
	ledger uint64
}

// parted is the timestamp of the first block in which the client and the set differ.
func (w world) parted() uint64 {
	at := uint64(genesis + 1)
	for at <= w.head && w.client.kindAt(genesis, at) == w.set.kindAt(genesis, at) {
		at++
	}
	return at
}

func (w world) decide(was, is Schedule) (Verdict, uint64) {
	var all []Evidence
	for _, c := range Changes(was, is, genesis) {
		e := Evidence{Change: c}
		if c.Time <= w.head {
			e.Client = w.client.kindAt(genesis, c.Time)
		}
		if c.Time <= w.ledger {
			e.Ledger = w.client.kindAt(genesis, c.Time)
		}
		if w.set != nil && c.Time <= min(w.head, w.setsHead, w.parted()) {
			e.Agreed = w.set.kindAt(genesis, c.Time)
		}
		all = append(all, e)
	}
	verdict, at := Decide(all)
	return verdict, at.Time
}

func TestDecide(t *testing.T) {
	lagoon := func(at uint64) Schedule { return Schedule{forks.Karst: genesis, forks.Lagoon: at} }
	none, early, late := Schedule{forks.Karst: genesis}, lagoon(110), lagoon(120)
	for name, tt := range map[string]struct {
		was, is Schedule
		world
		want Verdict
		at   uint64
	}{
		"no change":                         {early, early, world{early, early, 130, 130, 130}, Keep, 0},
		"postponed in time":                 {early, late, world{early, late, 109, 130, 109}, Keep, 0},
		"called off in time":                {early, none, world{early, none, 109, 109, 109}, Keep, 0},
		"scheduled in time":                 {none, late, world{none, late, 119, 119, 119}, Keep, 0},
		"a missed postponement":             {early, late, world{early, late, 112, 130, 109}, DeriveAgain, 110},
		"a missed cancellation":             {early, none, world{early, none, 112, 130, 109}, DeriveAgain, 110},
		"a missed fork":                     {none, early, world{none, early, 112, 130, 109}, DeriveAgain, 110},
		"the set is not heard yet":          {early, late, world{early, late, 112, 109, 109}, Stop, 110},
		"a chain without a set":             {early, late, world{early, nil, 112, 0, 0}, Stop, 110},
		"mistyped: later":                   {early, late, world{early, early, 130, 130, 0}, Stop, 110},
		"mistyped: earlier":                 {late, early, world{late, late, 130, 130, 0}, Stop, 110},
		"mistyped: lost":                    {early, none, world{early, early, 130, 130, 0}, Stop, 110},
		"mistyped: at the genesis":          {late, lagoon(genesis), world{late, late, 105, 105, 0}, Stop, genesis},
		"mistyped, and the client has gone": {early, late, world{early, early, 109, 130, 130}, Stop, 110},
		"mistyped in the correction":        {early, lagoon(105), world{early, late, 112, 130, 109}, Stop, 105},
		"the client's data was replaced":    {early, late, world{late, nil, 130, 0, 0}, Keep, 0},
		"a fork that no block shows":        {Schedule{forks.Granite: 110}, Schedule{forks.Granite: 120}, world{none, none, 130, 130, 0}, Stop, 110},
		"two forks in one block":            {Schedule{forks.Karst: 110}, Schedule{forks.Karst: 110, forks.Lagoon: 110}, world{early, early, 130, 130, 0}, Stop, 110},
	} {
		t.Run(name, func(t *testing.T) {
			got, at := tt.decide(tt.was, tt.is)
			require.Equal(t, tt.want, got)
			require.Equal(t, tt.at, at)
		})
	}
}

// Whatever an operator types, only blocks go that the set contradicts, and no block stays that is against the new schedule.
func TestAnySchedule(t *testing.T) {
	times := rapid.Uint64Range(genesis, genesis+8)
	some := rapid.MapOf(rapid.SampledFrom([]forks.Name{forks.Holocene, forks.Karst, forks.Lagoon}), times)
	schedules := rapid.Map(some, func(m map[forks.Name]uint64) Schedule { return m })
	rapid.Check(t, func(t *rapid.T) {
		for range 50 {
			was, other := schedules.Draw(t, "recorded"), schedules.Draw(t, "other")
			is := rapid.OneOf(rapid.Just(other), schedules).Draw(t, "new")
			w := world{client: was, set: rapid.SampledFrom([]Schedule{nil, was, other}).Draw(t, "the set's"), head: times.Draw(t, "head"), setsHead: times.Draw(t, "the set's head")}
			affected := false
			for _, fork := range known {
				for at := uint64(genesis); at <= w.head; at++ {
					active := func(s Schedule) bool { return s[fork] != 0 && s[fork] <= at }
					affected = affected || active(was) != active(is)
				}
			}
			verdict, at := w.decide(was, is)
			require.Equal(t, affected, verdict != Keep)
			if verdict == DeriveAgain {
				require.NotNil(t, w.set)
				require.False(t, maps.Equal(w.set, was))
				require.Equal(t, w.parted(), at)
				require.Equal(t, w.set.kindAt(genesis, at), is.kindAt(genesis, at))
			}
		}
	})
}

func TestKindOf(t *testing.T) {
	deposit := func(from common.Address) hexutil.Bytes {
		raw, err := types.NewTx(&types.DepositTx{From: from}).MarshalBinary()
		require.NoError(t, err)
		return raw
	}
	usual := []hexutil.Bytes{deposit(derive.L1InfoDepositerAddress), deposit(common.Address{1})}
	require.Equal(t, Plain, KindOf(usual))
	require.Equal(t, Plain, KindOf(usual[:0]))
	withoutGas := func(txs []hexutil.Bytes, _ uint64, err error) ([]hexutil.Bytes, error) { return txs, err }
	of := map[forks.Name]func() ([]hexutil.Bytes, error){
		forks.Ecotone: derive.EcotoneNetworkUpgradeTransactions, forks.Fjord: derive.FjordNetworkUpgradeTransactions,
		forks.Isthmus: derive.IsthmusNetworkUpgradeTransactions, forks.Jovian: derive.JovianNetworkUpgradeTransactions,
		forks.Karst:  func() ([]hexutil.Bytes, error) { return withoutGas(derive.UpgradeTransactions(forks.Karst)) },
		forks.Lagoon: func() ([]hexutil.Bytes, error) { return withoutGas(derive.LagoonActivationUpgradeTransactions(false)) },
	}
	for _, fork := range upgrading {
		txs, err := of[fork]()
		require.NoError(t, err)
		require.Equal(t, Upgrade, KindOf(append(usual[:2:2], txs...)), fork)
	}
}

func TestRecord(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "901")
	chain := &rollup.Config{Genesis: rollup.Genesis{L2Time: genesis}, BlockTime: 2, KarstTime: new(uint64), LagoonTime: new(uint64(103))}
	recorded := func() Schedule {
		s, err := Recorded(dir, chain)
		require.NoError(t, err)
		return s
	}
	require.Nil(t, recorded())
	require.NoError(t, Record(dir, chain))
	require.Equal(t, Schedule{forks.Karst: genesis, forks.Lagoon: 104}, recorded())
	chain.Genesis.L2.Hash[0]++
	require.Nil(t, recorded(), "it is another chain's")

	for text, want := range map[string]string{`{"version": 2}`: "has version 2", "{": "delete it"} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, recordFile), []byte(text), 0o600))
		_, err := Recorded(dir, chain)
		require.ErrorContains(t, err, want)
	}
}

// An unpatched client rewinds by itself for a mistyped time, and a chain that is only followed has no ledger.
func TestClientThatHasLostTheBlock(t *testing.T) {
	change := Change{Time: 110, Was: Upgrade, Is: Plain}
	for derived, want := range map[bool]Verdict{true: Stop, false: Keep} {
		got, _ := Decide([]Evidence{{Change: change, Derived: derived}})
		require.Equal(t, want, got)
	}
}
