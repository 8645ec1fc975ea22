package gateway

import (
	"context"
	"encoding/json"
	"errors"
	"net"
	"net/http"

	"github.com/ethereum/go-ethereum/crypto"
	gethrpc "github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ethrpc"
)

// maxLostFilters is how many filters with a gap are remembered. Their client forgets them after minutes without a poll.
const maxLostFilters = 1 << 14

// errFilterLost begins as op-geth's error does, after which libraries make a new filter.
var errFilterLost = errors.New("filter not found: some of its changes were lost with a connection to the client: make a new one, and read the gap with eth_getLogs")

// GetFilterChanges never goes on after a gap. The client forgets the changes that it has sent, whether or not they arrive.
func (m *eth) GetFilterChanges(ctx context.Context, id param) (changes json.RawMessage, _ error) {
	if err := m.chain.Admit(ctx, ethrpc.CostRead); err != nil {
		return nil, err
	}
	filter := crypto.Keccak256Hash(*encoded(id))
	if m.lostFilters.Contains(filter) {
		return nil, errFilterLost
	}
	err := m.link.guard(ctx, func(asking context.Context) error {
		err := m.link.call(asking, ctx, &changes, filterChanges, ethrpc.Given([]any{id}))
		if answerLost(err) {
			m.lostFilters.Add(filter, struct{}{})
		}
		return err
	})
	return changes, m.link.explain(filterChanges, err)
}

// answerLost says whether the client may have run a request that has failed.
func answerLost(err error) bool {
	if status, ok := errors.AsType[gethrpc.HTTPError](err); ok {
		return status.StatusCode >= http.StatusInternalServerError && status.StatusCode != http.StatusServiceUnavailable
	}
	if failed, ok := errors.AsType[*net.OpError](err); ok {
		return failed.Op != "dial"
	}
	_, answered := errors.AsType[gethrpc.Error](err)
	return err != nil && !answered
}
