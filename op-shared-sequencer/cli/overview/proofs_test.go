package overview

import (
	"net/http"
	"testing"

	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
)

func TestStrangersAreToldWhatWasNotChecked(t *testing.T) {
	for name, change := range map[string]func(*node){
		"no --node-rpc": func(n *node) { n.noNode = true },
		"a proxy":       func(n *node) { n.refuses["wholeStatus"] = gethrpc.HTTPError{StatusCode: http.StatusForbidden} },
		"a stock node":  func(n *node) { n.refuses["wholeStatus"] = errTooOld },
		"another node":  func(n *node) { n.whole.Agreement = &client.AgreementStatus{NodeID: "another"} },
	} {
		n := healthyNode().confides("a gap")
		change(n)
		o, err := n.take(t)
		require.NoError(t, err)
		require.Empty(t, o.Problems, name)
		require.Contains(t, o.Unchecked, onlyForOperators, name)
	}
}
