package abortreason

import (
	"testing"

	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

func TestExplain(t *testing.T) {
	overBudget := crypto.Keccak256([]byte("OverBudget()"))[:4]
	for want, reason := range map[string]Reason{
		"too deep":                     {Text: "too deep"},
		"reverted: sold out":           {Data: []byte("sold out")},
		"on chain 2; reverted: no":     {Text: "on chain 2", Data: []byte("no")},
		"a\ufffdb; reverted: recorded": Recorded(&sequence.Reason{Text: "a\x1bb", Data: []byte("recorded")}),

		"OverBudget: the calls used up the intent's gas: raise it": {Data: overBudget},
		"OverBudget: the calls used up the intent's gas; split it": {Data: overBudget, Advice: "split it"},
	} {
		require.Equal(t, want, reason.Explain(func(data []byte) string { return string(data) }))
	}
}
