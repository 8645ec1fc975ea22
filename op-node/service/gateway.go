package service

import (
	"context"
	"fmt"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	gethrpc "github.com/ethereum/go-ethereum/rpc"

	oprpc "github.com/ethereum-optimism/optimism/op-service/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/gateway"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// dialPublicClients prepares the connections to the clients behind the gateway.
func (sh *shared) dialPublicClients() error {
	sh.publicClients = map[sequence.ChainID]*gateway.Client{}
	for id, address := range sh.cfg.Gateway {
		c, err := gateway.Dial(address)
		if err != nil {
			return fmt.Errorf("gateway of chain %s: the client's address is no URL", id) // it may contain credentials
		}
		sh.closers = append(sh.closers, func() error { c.Close(); return nil })
		sh.publicClients[id] = c
	}
	return nil
}

// serveGateway adds the chains' Ethereum RPCs to the server of the sharedseq API.
func (sh *shared) serveGateway(server *oprpc.Handler, api *rpc.API) (err error) {
	sh.gateway, err = gateway.New(gateway.Config{
		Clients: sh.publicClients, Sequencer: api, Pool: sh.pool, Tips: sh.core.Tips, Proxied: sh.cfg.RPCRate == 0, Log: sh.log,
		Recorder: func(methods ...string) gethrpc.Recorder { return sh.metrics.Server("gateway", methods...) },
	})
	if err != nil {
		return err
	}
	server.AddHandler(gateway.Path, api.LargeRequests(rpc.TooManyRequests(sh.gateway)))
	return nil
}

// pooled makes bundlepool.Config.Pooled. Only a public RPC also shows what waits behind a gap in the nonces.
func (sh *shared) pooled(k *known) func(sequence.ChainID, common.Address, uint64) *types.Transaction {
	return func(chain sequence.ChainID, sender common.Address, nonce uint64) (found *types.Transaction) {
		k.briefly(chain, func(ctx context.Context, e engine.Engine) error {
			if c := sh.publicClients[chain]; c != nil {
				found = c.Mempool(ctx, sender)[nonce]
				return ctx.Err()
			}
			txs, err := e.PoolBefore(ctx, sender, nonce+1)
			if last := new(types.Transaction); len(txs) > 0 && last.UnmarshalBinary(txs[len(txs)-1]) == nil && last.Nonce() == nonce {
				found = last
			}
			return err
		})
		return found
	}
}
