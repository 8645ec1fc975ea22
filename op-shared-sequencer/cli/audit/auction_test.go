package audit

import (
	"math/big"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// pays is a transfer to the blocks' fee recipient.
func pays(chain sequence.ChainID, user int, wei int64) []byte {
	vault := common.Address{4}
	raw, err := types.MustSignNewTx(key(user), types.LatestSignerForChainID(chain.ID().ToBig()), &types.DynamicFeeTx{
		ChainID: chain.ID().ToBig(), To: &vault, Value: big.NewInt(wei), Gas: 21_000, GasTipCap: new(big.Int), GasFeeCap: baseFee,
	}).MarshalBinary()
	if err != nil {
		panic(err)
	}
	return raw
}

// Of two bundles in one auction the one that pays more is first. What the ledger does not show is no deviation.
func TestAuctions(t *testing.T) {
	tip := func(id byte, wei int64) sequence.Step { return bundle(id, chainA, call(chainA, int(id), 0, wei)) } // 21,000 to 50,000 gas
	mayRevert := bundle(2, chainA, pays(chainA, 2, 1e9))
	mayRevert.MayRevert = true
	refunded := tip(2, 1000)
	refunded.Terms = &sequence.Terms{Rebate: 1e9}
	for name, c := range map[string]struct {
		steps  []sequence.Step
		later  uint64
		outbid []byte // the bundles
	}{
		"highest first":        {[]sequence.Step{tip(1, 1000), tip(2, 10)}, 1, nil},
		"lowest first":         {[]sequence.Step{tip(1, 10), tip(2, 1000)}, 1, []byte{1}},
		"depends on the gas":   {[]sequence.Step{tip(1, 10), tip(2, 20)}, 1, nil},
		"by a transfer":        {[]sequence.Step{tip(1, 10), bundle(2, chainA, pays(chainA, 2, 500_001))}, 1, []byte{1}},
		"by as much":           {[]sequence.Step{tip(1, 10), bundle(2, chainA, pays(chainA, 2, 500_000))}, 1, nil},
		"by one that may fail": {[]sequence.Step{tip(1, 10), mayRevert}, 1, nil},
		"gas given back":       {[]sequence.Step{tip(1, 10), refunded}, 1, nil},
		"a stranger's":         {[]sequence.Step{tip(1, 10), bundle(2, chainA, pays(chainA, 3, 1e9)), bundle(2, chainA, pays(chainA, 2, 0))}, 1, nil},
		"over both chains":     {[]sequence.Step{bundle(1, chainA, pays(chainA, 1, 5)), bundle(2, chainA, pays(chainA, 2, 3)), bundle(2, chainB, pays(chainB, 2, 3))}, 1, []byte{1}},
		"not the neighbour":    {[]sequence.Step{tip(1, 10), tip(2, 20), tip(3, 30)}, 2, []byte{1}},
		"two auctions":         {[]sequence.Step{tip(1, 10), fill(chainA, call(chainA, 3, 0, 0)), tip(2, 1000)}, 0, nil},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.slot(c.steps)
			r := w.audit(Config{Auction: true})
			require.True(t, r.OK, r.Violations)
			require.Equal(t, Auctions{c.later, uint64(len(c.outbid))}, r.Leaders[0].Auctions)
			var got []byte
			for _, o := range r.Outbid {
				got = append(got, o.Bundle[0])
				require.Positive(t, o.ByPaid.Cmp(o.Paid))
			}
			require.Equal(t, c.outbid, got)
			require.Empty(t, w.audit(Config{}).Outbid, "only if the operators have agreed on auctions")
		})
	}
}
