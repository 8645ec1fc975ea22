package overview

import (
	"context"
	"errors"
	"net/http"

	gethrpc "github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/redact"
)

// confidant is a Node that has the whole of sharedseq_status, as only the operator gets it.
type confidant interface {
	wholeStatus(context.Context) (*client.Status, error)
}

// confided returns the whole status in the place of a public one. That stays, with its line on what is not checked, if
// there is no op-node to ask, or only another node or a proxy.
func (t *Taker) confided(ctx context.Context, public *client.Status) (*client.Status, error) {
	node, ok := t.Node.(confidant)
	if !ok || public.FaultProofs == nil || !public.FaultProofs.Partial {
		return public, nil
	}
	whole, err := node.wholeStatus(ctx)
	switch {
	case isNotServed(err):
		return public, nil
	case err != nil:
		return public, errors.New(redact.URLs(err.Error()))
	case nodeID(whole) != nodeID(public):
		return public, nil
	}
	merged := *public
	merged.FaultProofs, merged.Unchecked = whole.FaultProofs, whole.Unchecked
	return &merged, nil
}

func isNotServed(err error) bool {
	if refusal, ok := errors.AsType[gethrpc.HTTPError](err); ok {
		return refusal.StatusCode == http.StatusNotFound || refusal.StatusCode == http.StatusForbidden || refusal.StatusCode == http.StatusUnauthorized
	}
	return client.TooOld(err)
}

// nodeID is empty for an operator that is alone.
func nodeID(s *client.Status) string {
	if s.Agreement == nil {
		return ""
	}
	return s.Agreement.NodeID
}
