// Package ration bounds what the callers of a public RPC have at the same time: the bytes of their answers, and their calls that
// run at a client. A rate limit cannot, as a small request can have a large answer, which its caller need not read.
//
// One address gets half of the bytes. Those who have no rate limit, such as the loopback, can have all.
package ration

import (
	"context"
	"net/netip"

	gethrpc "github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/stream"
)

// Terms are those of one RPC.
type Terms struct {
	// Proxied says that users share the address of a proxy, which limits them.
	Proxied bool
	// Kind is that of a refusal's data. Optional.
	Kind string
}

// caller returns the address that a call counts for, or false for none.
func (t Terms) caller(ctx context.Context) (netip.Prefix, bool) {
	if t.Proxied {
		return netip.Prefix{}, false
	}
	return stream.Source(gethrpc.PeerInfoFromContext(ctx).RemoteAddr)
}

func (t Terms) busy(why string) *client.Error {
	refusal := &client.Error{Code: client.CodeBusy, Message: "busy: " + why}
	if t.Kind != "" {
		refusal.Data = &client.ErrorData{Kind: t.Kind}
	}
	return refusal
}
