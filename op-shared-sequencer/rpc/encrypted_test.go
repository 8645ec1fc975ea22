package rpc

import (
	"encoding/json"
	"math/big"
	"testing"

	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

func TestKeyNamesTheTipsThatEnvelopesPay(t *testing.T) {
	a := new(API)
	a.cfg.Tips = func([]sequence.ChainID) []client.Tips {
		return []client.Tips{{ChainID: 901, Minimum: (*hexutil.Big)(big.NewInt(7))}, {ChainID: 902, Minimum: new(hexutil.Big)}}
	}
	for want, fees := range map[string]*protocol.Fees{`null`: nil, `{"901":"0x7"}`: {}, `{"902":"0x5"}`: {MinTips: map[uint64]uint64{902: 5}}} {
		got, err := json.Marshal(a.minTips(fees))
		require.NoError(t, err)
		require.JSONEq(t, want, string(got))
	}
}
