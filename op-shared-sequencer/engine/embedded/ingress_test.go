package embedded_test

import (
	"context"
	"errors"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/embedded"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
)

// extend makes a block of raw transactions.
func extend(ctx context.Context, t *testing.T, n *embedded.Node, chain *enginetest.Chain, raw ...[]byte) {
	t.Helper()
	e := n.Engine()
	head, err := e.Head(ctx)
	require.NoError(t, err)
	s, err := e.Open(ctx, head.ID(), chain.Attributes(head))
	require.NoError(t, err)
	_, err = s.Execute(ctx, raw, true)
	require.NoError(t, err)
	payload, err := s.Seal(ctx)
	require.NoError(t, err)
	hash := payload.ExecutionPayload.BlockHash
	require.NoError(t, e.Insert(ctx, hash))
	require.NoError(t, e.SetHead(ctx, hash, common.Hash{}, common.Hash{}))
}

// judge answers op-geth's pool, which has messages checked.
type judge struct{ err error }

func (j *judge) CheckAccessList([]common.Hash, string, map[string]any) error { return j.err }

// The sender of a transaction with an invalid message receives the reason, and no address of the operator's
// network.
func TestRefusedMessage(t *testing.T) {
	t.Parallel()
	server := rpc.NewServer()
	defer server.Stop()
	verdict := &judge{errors.New("message of chain 902 refused: no such log")}
	require.NoError(t, server.RegisterName("supervisor", verdict))
	checker := httptest.NewServer(server)
	defer checker.Close()

	chain := enginetest.NewChain(901, 1)
	n, err := embedded.Start(embedded.Config{Chain: 901, Genesis: chain.Genesis, HTTP: &embedded.Listen{}, Ingress: checker.URL})
	require.NoError(t, err)
	defer n.Close()
	ctx, cancel := context.WithTimeout(t.Context(), pace.Hung())
	defer cancel()
	extend(ctx, t, n, chain)
	c, err := rpc.DialContext(ctx, n.HTTPEndpoint())
	require.NoError(t, err)
	defer c.Close()
	send := func() error {
		return c.CallContext(ctx, nil, "eth_sendRawTransaction", hexutil.Encode(chain.Interop(0, 0, enginetest.Recipient(0))))
	}
	require.EqualError(t, send(), "transaction filtered out: "+verdict.err.Error())
	checker.Close()
	require.EqualError(t, send(), "transaction filtered out: its messages cannot be checked at the moment, try again later")
}
