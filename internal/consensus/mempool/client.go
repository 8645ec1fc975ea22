package mempool

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/ethereum/go-ethereum/rpc"
)

// Client is a chain's execution client. Its errors wrap errors.ErrUnsupported if it lacks the methods.
type Client interface {
	// Enode returns its own URL.
	Enode(ctx context.Context) (string, error)
	// Apply is called again and again, because the client may have restarted.
	Apply(ctx context.Context, t Trust) error
}

// Call calls a method of a client.
type Call func(ctx context.Context, result any, method string, args ...any) error

// explained says what to do about a method that the client lacks.
func explained(err error, remedy string) error {
	const methodNotFound = -32601
	if answer, ok := errors.AsType[rpc.Error](err); ok && answer.ErrorCode() == methodNotFound {
		return fmt.Errorf("%w: %s", errors.ErrUnsupported, remedy)
	}
	return err
}

// Patched is our op-geth, at its authenticated port.
type Patched Call

const upgrade = "this op-geth is of an earlier release: upgrade it"

func (call Patched) Enode(ctx context.Context) (url string, _ error) {
	err := call(ctx, &url, "engine_poolEnode")
	return url, explained(err, upgrade)
}

func (call Patched) Apply(ctx context.Context, t Trust) error {
	return explained(call(ctx, nil, "engine_poolPeers", t), upgrade)
}

// Unpatched is op-reth or upstream's op-geth, at an RPC with the admin API.
type Unpatched Call

const addAdmin = "add admin to the client's --http.api and --ws.api, and keep that port private"

type nodeInfo struct{ Name, Enode string }

func (call Unpatched) Enode(ctx context.Context) (string, error) {
	var self nodeInfo
	err := call(ctx, &self, "admin_nodeInfo")
	return self.Enode, explained(err, addAdmin)
}

// connection is a peer of the client.
type connection struct {
	Enode   string
	Network struct{ Trusted bool }
}

// Apply ends the connection of each peer that gains or loses trust: both clients decide only once whether a connection gets
// transactions. They do not list the trusted peers that are away, so it repeats what it wants of those.
func (call Unpatched) Apply(ctx context.Context, t Trust) error {
	var self nodeInfo
	var peers []connection
	if err := errors.Join(call(ctx, &self, "admin_nodeInfo"), call(ctx, &peers, "admin_peers")); err != nil {
		return explained(err, addAdmin)
	}
	others := map[string]connection{} // by key
	for _, p := range peers {
		others[keyOf(p.Enode)] = p
	}
	var errs []error
	for _, url := range t.Operators {
		if p := others[keyOf(url)]; !p.Network.Trusted {
			errs = append(errs, call.admit(ctx, self, url, p))
		}
		delete(others, keyOf(url))
	}
	for _, url := range t.Former {
		if p, connected := others[keyOf(url)]; !connected || p.Network.Trusted {
			errs = append(errs, call.expel(ctx, url))
		}
		delete(others, keyOf(url))
	}
	for _, p := range others {
		if t.Complete && p.Network.Trusted {
			errs = append(errs, call.expel(ctx, keyOf(p.Enode)))
		}
	}
	return errors.Join(errs...)
}

// admit takes the peer's present connection, which is zero if it has none.
func (call Unpatched) admit(ctx context.Context, self nodeInfo, url string, present connection) error {
	dialable := url != keyOf(url)
	if present.Enode != "" {
		if err := call(ctx, nil, "admin_removePeer", keyOf(url)); err != nil {
			return err
		}
		if !dialable { // op-reth trusts a peer that dials it only if it has some address of that peer
			url = present.Enode
		}
	}
	if err := call(ctx, nil, "admin_addTrustedPeer", url); err != nil {
		return err
	}
	// op-geth does not dial its trusted peers. op-reth does, and admin_addPeer would end its trust.
	if dialable && strings.HasPrefix(self.Name, "Geth/") {
		return call(ctx, nil, "admin_addPeer", url)
	}
	return nil
}

func (call Unpatched) expel(ctx context.Context, url string) error {
	if err := call(ctx, nil, "admin_removeTrustedPeer", url); err != nil {
		return err
	}
	return call(ctx, nil, "admin_removePeer", url)
}

// keyOf returns an enode URL without its address.
func keyOf(url string) string {
	key, _, _ := strings.Cut(url, "@")
	return key
}
