package service

import (
	"context"
	"net"
	"net/url"
	"path/filepath"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/mempool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
)

// shareMempools has the clients of a set's node exchange transactions with those of the operators. A follower's have none to share.
func (sh *shared) shareMempools(cfg *cometbft.Config) {
	if sh.cfg.Agreement.Follower {
		return
	}
	chains := map[uint64]mempool.Chain{}
	for id, e := range sh.engines.byChain {
		chains[uint64(id)] = mempool.Chain{Client: func() mempool.Client { return mempoolOf(e) }, Local: onThisMachine(sh.cfg.Engines[id].URL)}
	}
	sharing := mempool.Open(mempool.Config{Chains: chains, File: filepath.Join(sh.cfg.DataDir, "mempool-peers.json"), Clock: sh.clock, Log: sh.log})
	cfg.Mempools = sharing
	sh.watches = append(sh.watches, func(ctx context.Context) { sharing.Run(ctx, sh.agreement.comet.Circle) })
}

// publicCaller is the front of an unpatched client.
type publicCaller interface {
	Call(ctx context.Context, result any, method string, args ...any) error
}

func mempoolOf(e engine.Engine) mempool.Client {
	switch front := engine.FrontOf(e).(type) {
	case engine.RPCFront:
		return mempool.Patched(front)
	case publicCaller:
		return mempool.Unpatched(front.Call)
	}
	return nil
}

// onThisMachine takes the URL of an engine. One of an IPC socket, or of an engine in this process, has no host.
func onThisMachine(address string) bool {
	u, err := url.Parse(address)
	return err != nil || u.Hostname() == "" || u.Hostname() == "localhost" || net.ParseIP(u.Hostname()).IsLoopback()
}
