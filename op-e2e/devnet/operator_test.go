package devnet

import (
	"context"
	"fmt"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/ethclient"
	"github.com/ethereum/go-ethereum/log"
	"github.com/ethereum/go-ethereum/p2p/enode"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/documented"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/embedded"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

func TestMain(m *testing.M) {
	RunIfOperator()
	// L1's fake proof of stake and some of geth log to the default logger.
	log.SetDefault(log.NewLogger(log.DiscardHandler()))
	os.Exit(m.Run())
}

// A devnet's layout: everybody has a place of its own, knows all others, and finds its
// keys again.
func TestPlans(t *testing.T) {
	t.Parallel()
	keys, err := genesis.DevKeys()
	require.NoError(t, err)
	d := &Devnet{dir: t.TempDir(), keys: keys, chains: []uint64{901, 902}}
	d.cfg.Operators = 4
	d.cfg.ConsensusDial = func(from, to int, addr string) string {
		if from == 3 && to == 0 {
			return "127.0.0.1:1"
		}
		return addr
	}
	layout := func() []*operatorPlan {
		var plans []*operatorPlan
		for i := range 4 {
			plans = append(plans, &operatorPlan{
				Index: i, Root: d.dir, Dir: filepath.Join(d.dir, fmt.Sprint(i)), Chains: d.chains,
				Engine: map[uint64]int{901: 0, 902: 0}, Tuning: tuning{Subblocks: 5, FillLead: time.Second},
			})
		}
		plans[2].RPC = 12345
		require.NoError(t, d.connect(plans, newPorts(), protocol.Default()))
		return plans
	}
	first, again := layout(), layout()
	seen := map[int]bool{}
	for i, p := range first {
		listen := portOf(p.Listen)
		for _, port := range []int{p.Node, p.RPC, p.Engine[901], p.Engine[902], p.EngineP2P[901], p.EngineP2P[902], listen} {
			require.NotZero(t, port)
			require.False(t, seen[port], "port %d twice", port)
			seen[port] = true
		}
		require.Len(t, p.Peers, 3)
		require.Len(t, p.EnginePeers[902], 3)
		for j, peer := range p.Peers {
			id, _, _ := strings.Cut(peer, "@")
			other, _, _ := strings.Cut(again[i].Peers[j], "@")
			require.Equal(t, id, other, "the keys are kept")
		}
	}
	require.Equal(t, 12345, first[2].RPC)
	require.True(t, strings.HasSuffix(first[3].Peers[0], "@127.0.0.1:1"), "through the proxy")
	require.True(t, strings.HasSuffix(first[3].Peers[1], "@"+first[1].Listen))

	g, err := operators.LoadGenesis(first[0].Operators)
	require.NoError(t, err)
	require.Len(t, g.Operators, 4)
	require.Equal(t, chainIDs(d.chains), g.Chains)
	for i, o := range g.Operators {
		key, err := keys.Operator(i)
		require.NoError(t, err)
		signed, err := operators.SignChange(g.ID(), operators.Change{Kind: operators.JoinChain, Chain: 1}, key)
		require.NoError(t, err)
		signer, err := signed.Signer(g.ID())
		require.NoError(t, err)
		require.Equal(t, o.Address, signer)
	}

	require.NoError(t, first[1].write())
	read, err := readPlan(d.dir, 1)
	require.NoError(t, err)
	require.Equal(t, first[1], read)
	_, err = readPlan(d.dir, 2)
	require.ErrorContains(t, err, "operator 2")

	ss := config.DefaultSharedSequencer()
	first[1].Tuning.apply(&ss)
	require.Equal(t, first[1].Tuning, tuningOf(&ss))
}

func TestOperatorPorts(t *testing.T) {
	t.Parallel()
	p := Ports{Node: 7545, SharedSequencer: 7546, Status: 7547, Engines: map[uint64]int{901: 9545, 902: 0}}
	node, rpc, status, engines := p.of(0)
	require.Equal(t, []int{7545, 7546, 7547, 9545, 0}, []int{node, rpc, status, engines[901], engines[902]})
	node, rpc, status, engines = p.of(2)
	require.Equal(t, []int{0, 0, 0, 0, 0}, []int{node, rpc, status, engines[901], engines[902]}, "free ones")
	p.Stride = 10
	node, rpc, status, engines = p.of(2)
	require.Equal(t, []int{7565, 7566, 7567, 9565, 0}, []int{node, rpc, status, engines[901], engines[902]})
}

// The number of operators belongs to a directory.
func TestKeptOperators(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	c := DefaultConfig(log.NewLogger(log.DiscardHandler()))
	require.NoError(t, c.keep(dir))
	c.Operators = 1
	require.NoError(t, c.keep(dir))
	c.Operators = 4
	require.ErrorContains(t, c.keep(dir), "the number of operators is 4, but "+dir+" was made with 1")
}

// Transactions go from one operator's op-geth process to another's, without discovery.
func TestGethGossip(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(context.Background(), pace.Of(10*time.Minute))
	defer cancel()
	bin := documented.Geth(t)
	chain := enginetest.NewChain(901, 2)
	keys, err := genesis.DevKeys()
	require.NoError(t, err)
	free := newPorts()
	var ports [2]int
	var nodes [2]*enode.Node
	for i := range nodes {
		key, err := keys.EngineNode(i, 901)
		require.NoError(t, err)
		ports[i] = free.next(0)
		nodes[i] = embedded.Peer(&key.PublicKey, net.IPv4(127, 0, 0, 1), ports[i])
	}
	require.NoError(t, free.err)
	var clients [2]*ethclient.Client
	for i := range nodes {
		key, err := keys.EngineNode(i, 901)
		require.NoError(t, err)
		g, err := startClient(ctx, opGeth{}, bin, engineConfig{
			Chain: 901, Genesis: chain.Genesis, Dir: t.TempDir(), JWT: devnetJWT(), Small: true, Log: log.NewLogger(log.DiscardHandler()),
			P2P: &engineP2P{Key: key, Port: ports[i], Peers: []*enode.Node{nodes[1-i]}},
		})
		require.NoError(t, err)
		defer func() { require.NoError(t, g.Stop(ctx)) }()
		if clients[i], err = ethclient.DialContext(ctx, g.HTTP()); err == nil {
			defer clients[i].Close()
		}
		require.NoError(t, err)
		e, err := engine.Dial(ctx, log.NewLogger(log.DiscardHandler()), chain.Rollup, g.Auth(), devnetJWT(), engine.Options{})
		require.NoError(t, err)
		defer e.Close()
		head, err := e.Head(ctx)
		require.NoError(t, err)
		// Before it is given a head, op-geth drops what peers send.
		require.NoError(t, e.SetHead(ctx, head.Hash, common.Hash{}, common.Hash{}))
	}
	require.NoError(t, WaitFor(ctx, "the engines to meet", func(ctx context.Context) (bool, error) {
		n, err := clients[0].PeerCount(ctx)
		return n == 1, err
	}))
	for i := range clients {
		tx := enginetest.Decode(t, chain.Transfer(i, 0, enginetest.Recipient(0)))
		require.NoError(t, clients[i].SendTransaction(ctx, tx))
		require.NoError(t, WaitFor(ctx, "the other pool to have it", func(ctx context.Context) (bool, error) {
			_, pending, err := clients[1-i].TransactionByHash(ctx, tx.Hash())
			return pending, err
		}))
	}
}

// Four operators in processes of their own agree. One after the other is killed or frozen, and nobody waits for it:
// users are served by any of them, and batchers find one that runs.
func TestOperators(t *testing.T) {
	s := startSet(t)
	s.advances(s.Operator(0), 3)
	t.Run("a transfer sent to one is executed whoever leads", func(t *testing.T) { s.in(t).takesTransfer() })
	t.Run("three go on without the fourth, which catches up", func(t *testing.T) { s.in(t).goesOnWithout(1) })
	t.Run("batchers go on with another operator", func(t *testing.T) { s.in(t).batchersGoOn() })
	t.Run("nobody waits for one that is frozen", func(t *testing.T) { s.in(t).goesOnBesideFrozen(3) })
	for _, o := range s.Operators()[1:] {
		s.same(s.Operator(0), o)
	}
}

// set is four operators and what a test does with them.
type set struct {
	*Devnet
	t   *testing.T
	ctx context.Context
}

func startSet(t *testing.T) *set {
	ctx, cancel := context.WithTimeout(context.Background(), pace.Of(10*time.Minute))
	t.Cleanup(cancel)
	file, err := os.Create(filepath.Join(t.TempDir(), "log"))
	require.NoError(t, err)
	t.Cleanup(func() { file.Close() })
	cfg := DefaultConfig(log.NewLogger(log.NewTerminalHandlerWithLevel(file, log.LevelInfo, false)))
	cfg.Operators, cfg.Separate, cfg.NoProposer, cfg.LeanGenesis = 4, true, true, true
	cfg.L1BlockTime, cfg.L2BlockTime, cfg.L1Poll = pace.Seconds(2), pace.Seconds(1), pace.Of(500*time.Millisecond)
	// The machine may be busy: a leader that is only slow is given its time.
	cfg.Sequencer = func(s *config.SharedSequencer) { s.Agreement.TimeoutPropose = pace.Of(time.Second) }
	d, err := Start(ctx, cfg)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, d.Stop(context.WithoutCancel(ctx))) })
	require.Len(t, d.Endpoints().Operators, 4)
	return &set{Devnet: d, t: t, ctx: ctx}
}

func (s *set) in(t *testing.T) *set {
	return &set{Devnet: s.Devnet, t: t, ctx: s.ctx}
}

func (s *set) end(i int) {
	require.NoError(s.t, s.Operator(i).Kill())
	require.False(s.t, s.Operator(i).Running())
}

// advances waits until an operator's chains have n more blocks.
func (s *set) advances(o *Operator, n uint64) {
	for _, id := range s.Chains() {
		c, err := o.Eth(id)
		require.NoError(s.t, err)
		from, err := c.BlockNumber(s.ctx)
		require.NoError(s.t, err)
		require.NoError(s.t, WaitFor(s.ctx, fmt.Sprintf("chain %d at operator %d to advance", id, o.Index()), func(ctx context.Context) (bool, error) {
			now, err := c.BlockNumber(ctx)
			return now >= from+n, err
		}))
	}
}

// same checks that two operators have the same blocks, up to a's present head.
func (s *set) same(a, b *Operator) {
	for _, id := range s.Chains() {
		ca, err := a.Eth(id)
		require.NoError(s.t, err)
		cb, err := b.Eth(id)
		require.NoError(s.t, err)
		head, err := ca.HeaderByNumber(s.ctx, nil)
		require.NoError(s.t, err)
		require.NoError(s.t, WaitFor(s.ctx, fmt.Sprintf("block %d of chain %d at operator %d", head.Number, id, b.Index()), func(ctx context.Context) (bool, error) {
			h, err := cb.HeaderByNumber(ctx, head.Number)
			return err == nil && h.Hash() == head.Hash(), err
		}))
	}
}

func (s *set) takesTransfer() {
	chain := s.Chains()[0]
	tx, err := MustUser(3).Sign(Tx{Chain: chain, To: common.Address{0x3a}, Value: big.NewInt(1)})
	require.NoError(s.t, err)
	c, err := s.Operator(2).Eth(chain)
	require.NoError(s.t, err)
	require.NoError(s.t, c.SendTransaction(s.ctx, tx))
	require.NoError(s.t, WaitFor(s.ctx, "the transfer", func(ctx context.Context) (bool, error) {
		c, err := s.Operator(1).Eth(chain)
		if err != nil {
			return false, err
		}
		r, err := c.TransactionReceipt(ctx, tx.Hash())
		return err == nil && r.Status == 1, err
	}))
}

func (s *set) goesOnWithout(i int) {
	s.end(i)
	s.advances(s.Operator(0), 4)
	st, err := s.patientBundle().Tx(MustUser(4), SendETH(s.Chains()[0], 0, common.Address{0x4a}, s.Chains()[1], big.NewInt(5))).Run(s.ctx)
	require.NoError(s.t, err)
	require.NoError(s.t, CheckExecuted(st))
	require.NoError(s.t, s.StartOperator(s.ctx, i))
	s.same(s.Operator(0), s.Operator(i))
}

// batchersGoOn: batchers ask the first operator before all others, and it ends.
func (s *set) batchersGoOn() {
	s.end(0)
	other := s.Operator(1)
	s.advances(other, 4)
	for _, id := range s.Chains() {
		status, err := other.Rollup(id).SyncStatus(s.ctx)
		require.NoError(s.t, err)
		require.NoError(s.t, WaitFor(s.ctx, fmt.Sprintf("the newest block of chain %d to be safe", id), func(ctx context.Context) (bool, error) {
			now, err := other.Rollup(id).SyncStatus(ctx)
			return err == nil && now.LocalSafeL2.Number >= status.UnsafeL2.Number, err
		}))
	}
	require.NoError(s.t, s.StartOperator(s.ctx, 0))
	s.same(other, s.Operator(0))
}

func (s *set) goesOnBesideFrozen(i int) {
	frozen := s.Operator(i)
	require.NoError(s.t, frozen.Signal(syscall.SIGSTOP))
	s.advances(s.Operator(0), 4)
	require.NoError(s.t, frozen.Signal(syscall.SIGCONT))
	s.same(s.Operator(0), frozen)
}
