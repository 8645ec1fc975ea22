package engine

import (
	"context"
	"fmt"
	"strings"

	"github.com/ethereum/go-ethereum/beacon/engine"
	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/reth"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/version"
)

// mismatch explains sessions of another version than this client speaks: which op-geth and which op-node fit each other.
func (t *transport) mismatch(ctx context.Context, sessions hexutil.Uint64) error {
	return fmt.Errorf("%w: its sessions are of version %d, expected %d: op-node %s needs op-geth %s, and %s", errWrongEngine,
		sessions, sessionVersion, version.String(), version.String(), t.needs(ctx))
}

// needs names the op-node that fits the engine.
func (t *transport) needs(ctx context.Context) string {
	const same = "op-node of the same version"
	client, ok := t.clientVersion(ctx)
	if !ok {
		return "this op-geth needs " + same
	}
	// As op-geth-patches/internal/version/sequencer.go makes it. The first releases have only upstream's.
	if _, ours, ok := strings.Cut(client.Version, "-sharedseq-"); ok {
		return fmt.Sprintf("op-geth v%s needs op-node v%s", ours, ours)
	}
	return fmt.Sprintf("this op-geth (%s) needs %s", client.Version, same)
}

// clientVersion is what the client calls itself, false if it does not say.
func (t *transport) clientVersion(ctx context.Context) (engine.ClientVersionV1, bool) {
	var clients []engine.ClientVersionV1
	if err := t.CallContext(ctx, &clients, "engine_getClientVersionV1", reth.Introduction()); err != nil || len(clients) == 0 {
		return engine.ClientVersionV1{}, false
	}
	return clients[0], true
}

// Version is what the client calls itself at the Engine API, false if it does not say.
func (c *Client) Version(ctx context.Context) (engine.ClientVersionV1, bool) {
	return c.rpc.clientVersion(ctx)
}
