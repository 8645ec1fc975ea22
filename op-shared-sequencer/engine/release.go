package engine

import (
	"context"
	"strings"

	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// Release says which of this project's op-geths an engine is.
type Release struct {
	Program string // such as "op-geth v0.2.0"
	Newest  uint64 // the highest protocol version that it serves
}

// earlierReleases do not state their protocol version, and all call themselves v0.2.0-dev. Each is known by a method that it
// has added. The newest is first.
var earlierReleases = []struct {
	method string
	Release
}{
	{"engine_sessionReplay", Release{"op-geth v0.1.4", protocol.V4}},
	{"engine_sessionMarket", Release{"op-geth v0.1.3", protocol.V3}},
	{"engine_sessionProbe", Release{"op-geth v0.1.2", protocol.V2}},
}

// Release asks the engine. The answer can change whenever the engine restarts.
func (c *Client) Release(ctx context.Context) (Release, error) {
	const method = "engine_sessionProtocol"
	var newest hexutil.Uint64
	err := c.rpc.CallContext(ctx, &newest, method)
	if errorCode(err) == codeMethodNotFound {
		return c.earlierRelease(ctx)
	}
	if err != nil {
		return Release{}, c.wrap(method, err)
	}
	release := Release{Program: "op-geth", Newest: uint64(newest)}
	named, _ := c.Version(ctx) // the name decides nothing
	if _, ours, ok := strings.Cut(named.Version, "-sharedseq-"); ok {
		release.Program += " v" + ours
	}
	return release, nil
}

func (c *Client) earlierRelease(ctx context.Context) (Release, error) {
	const missingArguments = -32602 // of JSON-RPC
	for _, earlier := range earlierReleases {
		err := c.rpc.CallContext(ctx, nil, earlier.method)
		if err == nil || errorCode(err) == missingArguments {
			return earlier.Release, nil
		}
		if errorCode(err) != codeMethodNotFound {
			return Release{}, c.wrap(earlier.method, err)
		}
	}
	return Release{"op-geth v0.1.1 or older", protocol.V1}, nil
}
