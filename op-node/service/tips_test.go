package service

import (
	"maps"
	"math/big"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

func TestWarningOfAnotherTipCanBeFollowed(t *testing.T) {
	var w tipWatch
	own := []client.Tips{{ChainID: 901, Minimum: (*hexutil.Big)(big.NewInt(1000))}, {ChainID: 902, Minimum: new(hexutil.Big)}}
	p, err := protocol.Default().With(protocol.MinTip + "902=7")
	require.NoError(t, err)
	w.compare(p.Fees().MinTips, own)
	for _, text := range w.wrong.Range {
		_, advice, _ := strings.Cut(text.(string), "propose params ")
		p, err = p.With(advice)
		require.NoError(t, err)
	}
	require.NoError(t, p.Check())
	require.Equal(t, "901:1000", p.MinTips)
	read, err := protocol.ParamsOf(p.Settings().Map())
	require.NoError(t, err)
	require.Equal(t, p, read, "as approvers get it")
	w.compare(p.Fees().MinTips, own)
	require.Empty(t, maps.Collect(w.wrong.Range))
}
