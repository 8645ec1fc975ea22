package sequence

import (
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/stretchr/testify/require"
)

func TestCheckEmitted(t *testing.T) {
	at, event, zero := common.Address{1}, common.Hash{2}, common.Hash{}
	logs := []*types.Log{
		{Address: common.Address{9}, Topics: []common.Hash{event, zero}, Data: []byte{1, 1}},
		{Address: at, Topics: []common.Hash{event, {3}}, Data: []byte{1, 0}},
	}
	for name, c := range map[string]struct {
		want RequiredLog
		has  bool
	}{
		"any log of the address":      {RequiredLog{Address: at}, true},
		"topics and data in part":     {RequiredLog{Address: at, Topics: [][]byte{event[:], {}}, Data: []byte{1}}, true},
		"of another item":             {RequiredLog{Item: 1}, true},
		"another contract's":          {RequiredLog{Address: at, Data: []byte{1, 1}}, false},
		"a zero topic is no wildcard": {RequiredLog{Address: at, Topics: [][]byte{{}, zero[:]}}, false},
		"more topics than it has":     {RequiredLog{Address: at, Topics: [][]byte{{}, {}, {}}}, false},
		"more data than it has":       {RequiredLog{Address: at, Data: []byte{1, 0, 0}}, false},
	} {
		err := (&Terms{Logs: []RequiredLog{{Address: at}, c.want}}).CheckEmitted(0, logs)
		if c.has {
			require.NoError(t, err, name)
		} else {
			require.ErrorContains(t, err, "required log 1", name)
		}
	}
}
