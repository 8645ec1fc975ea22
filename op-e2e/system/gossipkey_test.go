package system

import (
	"context"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/ethclient"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/clock"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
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

// TestGossipKeyRotation changes a chain's key on L1 under a running operator. A replica that has not read L1 since
// keeps receiving blocks. A quarter of an hour later, one that knows only the new key receives them.
func TestGossipKeyRotation(t *testing.T) {
	keys, err := genesis.DevKeys()
	require.NoError(t, err)
	old, err := keys.SequencerP2P(chainA)
	require.NoError(t, err)
	file := filepath.Join(t.TempDir(), "gossip.key")
	require.NoError(t, crypto.SaveECDSA(file, old))
	clk := &hurried{Clock: clock.SystemClock}
	signer, err := gossipkey.Open(file, "", clk)
	require.NoError(t, err)
	s := start(t, func(c *devnet.Config) {
		c.P2P = true
		c.NoBatcher = true
		c.NoProposer = true
		c.Node = func(cfg *config.Config) {
			n := cfg.Nodes[eth.ChainIDFromUInt64(chainA)]
			n.P2PSigner = signer
			n.RuntimeConfigReloadInterval = time.Second
		}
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
	unsigned := s.head(chainA) + 2
	s.until("a new block by gossip", func(context.Context) (bool, error) { return g.newest.Load() >= unsigned, nil })
}

// listener starts a replica that reads the signer from L1 only once.
func (s *scenario) listener(name string) *gossipListener {
	g := new(gossipListener)
	v, err := s.StartVerifier(s.ctx, devnet.VerifierConfig{Name: name, P2P: true, Tracer: g, Traced: chainA})
	require.NoError(s.t, err)
	s.t.Cleanup(func() { require.NoError(s.t, v.Stop(context.WithoutCancel(s.ctx))) })
	require.NoError(s.t, devnet.ConnectPeers(s.ctx, s, v, []uint64{chainA}, logger(s.t)))
	return g
}

func (s *scenario) setUnsafeBlockSigner(chain uint64, signer common.Address) {
	s.configure(chain, "setUnsafeBlockSigner(address)", common.BytesToHash(signer[:]))
}

// configure calls a chain's SystemConfig, as its owner's first transaction.
func (s *scenario) configure(chain uint64, method string, args ...common.Hash) {
	data := crypto.Keccak256([]byte(method))[:4]
	for _, arg := range args {
		data = append(data, arg[:]...)
	}
	l1, err := ethclient.DialContext(s.ctx, s.L1().HTTP())
	require.NoError(s.t, err)
	defer l1.Close()
	owner, err := s.Keys().SystemConfigOwner(chain)
	require.NoError(s.t, err)
	rollup := s.Genesis().Rollup[chain]
	tx, err := devnet.NewAccount(owner).Sign(devnet.Tx{
		Chain: rollup.L1ChainID.Uint64(), To: rollup.L1SystemConfigAddress, Gas: 200_000, Data: data,
	})
	require.NoError(s.t, err)
	require.NoError(s.t, l1.SendTransaction(s.ctx, tx))
	s.until("L1 to have the setting", func(ctx context.Context) (bool, error) {
		receipt, err := l1.TransactionReceipt(ctx, tx.Hash())
		return err == nil && len(receipt.Logs) == 1, nil
	})
}
