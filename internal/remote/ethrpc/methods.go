package ethrpc

import (
	"context"
	"encoding/json"
)

// Eth has methods of the namespace eth, for the chain that a request came to.
type Eth func(context.Context) Chain

// Net is the same for the namespace net.
type Net func(context.Context) Chain

// Web3 is the same for the namespace web3.
type Web3 func(context.Context) Chain

func (at Net) Version(ctx context.Context) (json.RawMessage, error) {
	return at(ctx).Read(ctx, "net_version")
}

func (at Web3) ClientVersion(ctx context.Context) (json.RawMessage, error) {
	return at(ctx).Read(ctx, "web3_clientVersion")
}

func (at Eth) ChainId(ctx context.Context) (json.RawMessage, error) { //nolint:revive,staticcheck // the RPC's name
	return at(ctx).Read(ctx, "eth_chainId")
}

func (at Eth) BlockNumber(ctx context.Context) (json.RawMessage, error) {
	return at(ctx).Read(ctx, "eth_blockNumber")
}

func (at Eth) GetBlockByNumber(ctx context.Context, number, full Param) (json.RawMessage, error) {
	return at(ctx).Read(ctx, "eth_getBlockByNumber", number, full)
}

func (at Eth) GetBlockByHash(ctx context.Context, hash, full Param) (json.RawMessage, error) {
	return at(ctx).Read(ctx, "eth_getBlockByHash", hash, full)
}

func (at Net) Listening(ctx context.Context) (json.RawMessage, error) {
	return at(ctx).Read(ctx, "net_listening")
}

func (at Net) PeerCount(ctx context.Context) (json.RawMessage, error) {
	return at(ctx).Read(ctx, "net_peerCount")
}

func (at Web3) Sha3(ctx context.Context, data Param) (json.RawMessage, error) {
	return at(ctx).Read(ctx, "web3_sha3", data)
}

func (at Eth) GetLogs(ctx context.Context, filter Param) (json.RawMessage, error) {
	return at(ctx).SearchLogs(ctx, filter)
}
