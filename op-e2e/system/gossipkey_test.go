package system

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/clock"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/gossipkey"
)

// hurried is a clock that can be set ahead, and counts its sleeps, which are short.
type hurried struct {
	clock.Clock
	ahead, sleeps atomic.Int64
}

func (h *hurried) Now() time.Time { return time.Now().Add(time.Duration(h.ahead.Load())) }

func (h *hurried) SleepCtx(ctx context.Context, d time.Duration) error {
	h.sleeps.Add(1)
	return h.Clock.SleepCtx(ctx, d/10)
}

// gossipKeyRotation changes a chain's key on L1 under a running operator. A replica that has not read L1 since
// keeps receiving blocks. A quarter of an hour later, one that knows only the new key receives them.
func gossipKeyRotation(s *scenario) {
	t := s.t
	old, err := s.Keys().SequencerP2P(chainA)
	require.NoError(t, err)
	file := s.saveKey(old)
	clk := &hurried{Clock: clock.SystemClock}
	signer, err := gossipkey.Open(file, "", clk)
	require.NoError(t, err)
	s.reconfigure(func(cfg *config.Config) {
		n := cfg.Nodes[eth.ChainIDFromUInt64(chainA)]
		n.P2PSigner, n.RuntimeConfigReloadInterval = signer, time.Second
	})
	unaware := s.listener("unaware")

	// The key comes late, so only the contract's event tells when it changed.
	next := s.user(1)
	s.setUnsafeBlockSigner(chainA, next.Address)
	require.NoError(t, crypto.SaveECDSA(file+".next", next.Key))
	polled := clk.sleeps.Load() + 2
	s.until("the operator to read the key", func(context.Context) (bool, error) { return clk.sleeps.Load() >= polled, nil })
	unaware.receives(s)

	clk.ahead.Store(int64(15 * time.Minute))
	s.listener("fresh").receives(s)
}

// gossipListener has the newest block of chainA that a replica has accepted from gossip.
type gossipListener struct{ newest atomic.Uint64 }

func (*gossipListener) OnNewL1Head(context.Context, eth.L1BlockRef)                       {}
func (*gossipListener) OnPublishL2Payload(context.Context, *eth.ExecutionPayloadEnvelope) {}

func (g *gossipListener) OnUnsafeL2Payload(_ context.Context, _ peer.ID, e *eth.ExecutionPayloadEnvelope) {
	g.newest.Store(uint64(e.ExecutionPayload.BlockNumber))
}

func (g *gossipListener) receives(s *scenario) {
	s.awaitPresent() // gossip refuses old blocks
	unsigned := s.head(chainA) + 2
	s.until("a new block by gossip", func(context.Context) (bool, error) { return g.newest.Load() >= unsigned, nil })
}

// listener starts a replica that reads the signer from L1 only once.
func (s *scenario) listener(name string) *gossipListener {
	g := new(gossipListener)
	v, err := s.StartVerifier(s.ctx, devnet.VerifierConfig{Name: name, P2P: true, Tracer: g, Traced: chainA})
	require.NoError(s.t, err)
	s.t.Cleanup(func() { require.NoError(s.t, v.Stop(context.WithoutCancel(s.ctx))) })
	require.NoError(s.t, devnet.ConnectPeers(s.ctx, s, v, []uint64{chainA}, s.net.log))
	return g
}

func (s *scenario) setUnsafeBlockSigner(chain uint64, signer common.Address) {
	s.configure(chain, "setUnsafeBlockSigner(address)", common.BytesToHash(signer[:]))
}

// configure calls a chain's SystemConfig, as its owner.
func (s *scenario) configure(chain uint64, method string, args ...common.Hash) {
	data := crypto.Keccak256([]byte(method))[:4]
	for _, arg := range args {
		data = append(data, arg[:]...)
	}
	owner, err := s.Keys().SystemConfigOwner(chain)
	require.NoError(s.t, err)
	receipt := s.onL1(devnet.NewAccount(owner), devnet.Tx{To: s.Genesis().Rollup[chain].L1SystemConfigAddress, Gas: 200_000, Data: data})
	require.Len(s.t, receipt.Logs, 1)
}
