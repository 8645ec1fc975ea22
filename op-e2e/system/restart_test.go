package system

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/ethclient"
	"github.com/ethereum/go-ethereum/log"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/systemtest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// restart: a devnet that is stopped and started again goes on where it was, and so does a node
// that is restarted under a running devnet. An intent waits through the first, and stays executed through the second.
func restart(s *scenario, admin config.Admin) {
	t, first, intents := s.t, s.head(chainA), &heldIntents{admin: admin}
	var bridged []devnet.Executed
	bridge := func(source, dest uint64) {
		bridged = append(bridged, s.bridges(s.user(2), source, dest)...)
	}
	bridge(chainA, chainB)
	intents.hold(s)
	_, err := devnet.Start(s.ctx, s.net.cfg)
	require.ErrorContains(t, err, "another devnet runs in")
	require.NoError(t, s.StopNode(s.ctx))
	before := s.heads()
	require.NoError(t, s.Stop(s.ctx))
	s.Devnet, err = devnet.Start(s.ctx, s.net.cfg)
	s.net.Devnet = s.Devnet
	require.NoError(t, err)
	s.keeps(before)
	s.catchUp()
	intents.release(s)
	bridge(chainA, chainB)

	require.NoError(t, s.StopNode(s.ctx))
	before = s.heads()
	require.NoError(t, s.StartNode(s.ctx))
	s.keeps(before)
	s.catchUp()
	bridge(chainB, chainA)
	s.awaitCrossSafe(bridged[len(bridged)-1].Timestamp)
	for _, tx := range bridged {
		require.True(t, s.included(tx.Chain, tx.TxHash))
	}
	intents.stay(s)
	s.lockstep(first)
}

// announced are the heads that a chain's RPC has told, by number.
type announced struct {
	mu    sync.Mutex
	heads map[uint64]map[uint64]common.Hash // by chain
}

func (a *announced) add(chain uint64, h *types.Header) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.heads[chain][h.Number.Uint64()] = h.Hash()
}

// newest is the highest number that every chain has announced.
func (a *announced) newest() uint64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	least := ^uint64(0)
	for _, heads := range a.heads {
		most := uint64(0)
		for n := range heads {
			most = max(most, n)
		}
		least = min(least, most)
	}
	return least
}

// follow records what a devnet's chains announce until their connections break, or ctx ends.
func (a *announced) follow(ctx context.Context, e *devnet.Endpoints) *sync.WaitGroup {
	var all sync.WaitGroup
	for id := range a.heads {
		all.Go(func() {
			_ = devnet.FollowHeads(ctx, e.Chains[id].WS, func(_ context.Context, _ *ethclient.Client, h *types.Header) error {
				a.add(id, h)
				return nil
			})
		})
	}
	return &all
}

// mortal is a devnet with L1, engines and node in one process, which a test may kill.
type mortal struct {
	t    *testing.T
	ctx  context.Context
	bin  string
	dir  string
	log  string
	seen *announced
}

func newMortal(t *testing.T) *mortal {
	m := &mortal{
		t: t, bin: systemtest.Program(t, "devnet"), ctx: systemtest.Context(t), dir: filepath.Join(t.TempDir(), "devnet"),
		log: systemtest.LogFile(t), seen: &announced{heads: map[uint64]map[uint64]common.Hash{chainA: {}, chainB: {}}},
	}
	_ = os.Remove(m.log) // the devnet adds to it
	return m
}

// start runs `devnet up`.
func (m *mortal) start() *devnet.Child {
	m.t.Helper()
	_ = os.Remove(filepath.Join(m.dir, devnet.EndpointsFile))
	p, err := devnet.StartChild("devnet", m.bin, []string{
		"up", "--archive=false", "--free-ports", "--lean-genesis", "--datadir", m.dir, "--load", "20", "--artifacts", artifacts(m.t),
		"--l1.block-time", fmt.Sprint(pace.Seconds(2)), "--l2.block-time", fmt.Sprint(pace.Seconds(1)),
		"--log.file", m.log, "--log.level", log.LevelString(systemtest.Level(log.LevelInfo)),
	}, func(string) {})
	require.NoError(m.t, err)
	return p
}

// until waits for a condition of a devnet that must not end meanwhile.
func (m *mortal) until(p *devnet.Child, what string, cond func() bool) {
	m.t.Helper()
	require.NoError(m.t, devnet.WaitFor(m.ctx, what, func(context.Context) (bool, error) {
		select {
		case <-p.Done():
			require.Fail(m.t, "the devnet ended by itself")
		default:
		}
		return cond(), nil
	}))
}

// awaitUp waits until the devnet is up. It must have all blocks that it announced before.
func (m *mortal) awaitUp(p *devnet.Child) (e *devnet.Endpoints) {
	m.t.Helper()
	m.until(p, "the devnet to be up", func() bool {
		var err error
		e, err = devnet.ReadEndpoints(m.dir)
		return err == nil
	})
	for id, heads := range m.seen.heads {
		c, err := ethclient.DialContext(m.ctx, e.Chains[id].RPC)
		require.NoError(m.t, err)
		proxy, err := c.CodeAt(m.ctx, common.HexToAddress("0x4200000000000000000000000000000000000080"), nil)
		require.NoError(m.t, err)
		require.Empty(m.t, proxy, "the genesis of chain %d is lean", id)
		for n, hash := range heads {
			h, err := c.HeaderByNumber(m.ctx, bigInt(n))
			require.NoError(m.t, err, "block %d of chain %d was announced and is gone", n, id)
			require.Equal(m.t, hash, h.Hash(), "block %d of chain %d was announced and has changed", n, id)
		}
		c.Close()
	}
	return e
}

func TestKill(t *testing.T) { kill(t, 5) }

// TestKillOften meets more moments.
//
// Stage: all
func TestKillOften(t *testing.T) { kill(t, 20) }

// kill ends `devnet up` at random moments. Every time it comes back with all the blocks that it
// had announced, on both chains.
func kill(t *testing.T, kills int) {
	rng := rand.New(rand.NewPCG(systemtest.Seed(t, uint64(time.Now().UnixNano())), 0))
	m := newMortal(t)
	pause := func(most time.Duration) {
		_ = clock.SystemClock.SleepCtx(m.ctx, time.Duration(rng.Int64N(int64(pace.Of(most)))))
	}
	for i := range kills {
		p := m.start()
		if i%5 == 3 { // while it starts
			pause(3 * time.Second)
			p.Kill()
			continue
		}
		following, cancel := context.WithCancel(m.ctx)
		followers := m.seen.follow(following, m.awaitUp(p))
		target := m.seen.newest() + 1 + rng.Uint64N(4)
		m.until(p, fmt.Sprintf("block %d to be announced", target), func() bool { return m.seen.newest() >= target })
		pause(time.Second) // any moment of a slot
		p.Kill()
		followers.Wait()
		cancel()
		t.Logf("kill %d at block %d", i+1, m.seen.newest())
	}
	p := m.start()
	m.awaitUp(p)
	require.NoError(t, devnet.Within(m.ctx, pace.Hung(), p.Stop))
}

// engineRestart: an engine of its own process is killed and comes back. The slots go on, in lockstep,
// and no block is lost or changed.
func engineRestart(s *scenario) {
	t := s.t
	s.load(20)
	for _, end := range []func(g *devnet.Geth){
		(*devnet.Geth).Kill,
		func(g *devnet.Geth) { require.NoError(t, g.Stop(s.ctx)) },
	} {
		s.bridges(s.user(2), chainA, chainB)
		before := s.heads()
		g := s.EngineProcess(chainB)
		pid := g.PID()
		end(g)
		require.ErrorIs(t, syscall.Kill(pid, 0), syscall.ESRCH, "the engine is gone")
		require.NoError(t, g.Start(s.ctx))
		s.catchUp()
		first := s.head(chainA) + 1
		s.awaitSlots(1)
		s.keeps(before)
		slot := s.bridges(s.user(3), chainB, chainA)[0].Timestamp
		s.awaitCrossSafe(slot)
		s.lockstep(first)
	}
}

// An operator that sequences alone leaves its protocol version only when it is told to.
func TestSoloVersion(t *testing.T) {
	s := start(t, func(c *devnet.Config) { c.NoBatcher, c.Protocol = true, protocol.V1 })
	for i, restart := range []struct{ asked, want uint64 }{{0, protocol.V1}, {protocol.V2, protocol.V2}, {0, protocol.V2}} {
		require.NoError(t, s.restartNode(s.Operator(0), func(c *config.Config) { c.SharedSequencer.SoloVersion = restart.asked }))
		s.bridges(s.user(uint64(i)), chainA, chainB)
		s.awaitParams("version", fmt.Sprint(restart.want))
		s.awaitParams("sync-chains", map[uint64]string{protocol.V1: "", protocol.V2: "901,902"}[restart.want])
	}
}
