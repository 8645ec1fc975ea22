package service

import (
	"fmt"

	oprpc "github.com/ethereum-optimism/optimism/op-service/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/wallet"
)

// serveWallets adds the RPCs of browser wallets to the server of the sharedseq API. Without public RPCs to read from,
// their addresses say so.
func (sh *shared) serveWallets(server *oprpc.Handler, api *rpc.API) error {
	chains := map[sequence.ChainID]wallet.Chain{}
	for id, url := range sh.cfg.Wallets {
		c, err := wallet.Dial(url)
		if err != nil {
			return fmt.Errorf("chain %s: its address is no URL", id) // it may contain credentials
		}
		sh.closers = append(sh.closers, func() error { c.Close(); return nil })
		chains[id] = c
	}
	handler, err := wallet.New(wallet.Config{Chains: chains, Pool: sh.pool, Admit: api.Admit, Tips: sh.core.Tips, Now: sh.clock.Now, Log: sh.log})
	if err != nil {
		return err
	}
	server.AddHandler(wallet.Path, api.LargeRequests(rpc.TooManyRequests(handler)))
	return nil
}
