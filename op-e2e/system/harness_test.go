package system

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/log"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/faultnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/systemtest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/service"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// shared is a devnet that the parts of a test use, one after the other.
type shared struct {
	t      *testing.T
	log    log.Logger
	change []func(*devnet.Config)
	held   bool // its chains make no block until a part lets them

	*devnet.Devnet // nil until a part needs it
	cfg            devnet.Config
	ctx            context.Context
	hung           *time.Timer // ends ctx
	parts          uint64

	node   atomic.Pointer[func(*config.Config)] // changes the op-node that starts now
	tamper atomic.Pointer[tamperFunc]
}

// tamperFunc is called by a leader just before it seals a slot.
type tamperFunc = func(context.Context, sequence.Slot, []*builder.Block)

// share describes a devnet, which runs from its first part until the test ends.
func share(t *testing.T, change ...func(*devnet.Config)) *shared {
	return &shared{t: t, log: logger(t), change: change}
}

// part runs a subtest with accounts of its own. It must also pass alone. One that fails may have left anything behind, so the
// next gets a new devnet.
func (n *shared) part(name string, test func(*scenario)) {
	passed := n.t.Run(name, func(t *testing.T) {
		n.log.Warn("A part of the test begins", "part", name)
		test(n.enter(t))
	})
	if !passed {
		n.stop()
	}
}

// start is for a test that has a devnet to itself.
func start(t *testing.T, change ...func(*devnet.Config)) *scenario {
	return share(t, change...).enter(t)
}

func (n *shared) enter(t *testing.T) *scenario {
	if n.Devnet == nil {
		n.launch(t)
	}
	n.hung.Reset(pace.Of(systemtest.Patience))
	n.parts++
	require.Less(t, n.parts, uint64(mostParts), "the genesis has no accounts for another part")
	s := &scenario{t: t, ctx: n.ctx, Devnet: n.Devnet, net: n, users: n.parts * usersOfPart}
	if !n.held {
		s.catchUp()
	}
	return s
}

func (n *shared) launch(t *testing.T) {
	n.cfg = devnetConfig(n.t, n.log)
	for _, f := range n.change {
		f(&n.cfg)
	}
	fund(&n.cfg)
	if !n.cfg.Separate {
		n.hook()
	}
	ctx, cancel := context.WithCancelCause(context.Background())
	n.ctx, n.hung = ctx, time.AfterFunc(pace.Of(systemtest.Patience), func() { cancel(errors.New("the test hangs")) })
	n.t.Cleanup(func() {
		n.stop()
		cancel(nil)
	})
	var err error
	n.Devnet, err = devnet.Start(ctx, n.cfg)
	require.NoError(t, err)
}

func (n *shared) hook() {
	always := n.cfg.Node
	n.cfg.Node = func(c *config.Config) {
		if always != nil {
			always(c)
		}
		if change := n.node.Load(); change != nil {
			(*change)(c)
		}
	}
	n.cfg.Options = func(o *service.Options) {
		o.Tamper = func(ctx context.Context, slot sequence.Slot, blocks []*builder.Block) {
			if f := n.tamper.Load(); f != nil {
				(*f)(ctx, slot, blocks)
			}
		}
	}
}

func (n *shared) stop() {
	if n.Devnet != nil {
		n.hung.Stop()
		assert.NoError(n.t, n.Stop(context.WithoutCancel(n.ctx)))
		n.Devnet = nil
	}
}

// logger writes to a file of the test, which stays when the test has ended.
func logger(t *testing.T) log.Logger { return systemtest.Logger(t, log.LevelInfo) }

// devnetConfig has a lean genesis. The tests of compose, install and clients have the whole one.
func devnetConfig(t *testing.T, l log.Logger) devnet.Config {
	c := devnet.DefaultConfig(l)
	c.Dir, c.LeanGenesis, c.NoProposer = t.TempDir(), true, true
	c.L1BlockTime, c.L2BlockTime, c.L1Poll = pace.Seconds(2), pace.Seconds(1), pace.Of(500*time.Millisecond)
	c.Sequencer = func(s *config.SharedSequencer) {
		s.ChainGrace, s.FillLead, s.SealLead = pace.Of(s.ChainGrace), pace.Of(s.FillLead), pace.Of(s.SealLead)
		// A leader that waits for the processor is given its time: a lost round would cost the machine still more.
		s.Agreement.TimeoutPropose, s.Agreement.TimeoutVote = pace.Of(time.Second), pace.Of(s.Agreement.TimeoutVote)
	}
	return c
}

// withAdmin gives the operator the RPC that sets the failsafe.
func withAdmin(c *devnet.Config, admin config.Admin) {
	usual := c.Sequencer
	c.Sequencer = func(s *config.SharedSequencer) {
		usual(s)
		s.Admin = admin
	}
}

// proxies returns a network of links that can be cut.
func proxies(t *testing.T) *faultnet.Network {
	net := faultnet.New()
	t.Cleanup(func() {
		net.Close()
		assert.NoError(t, net.Err())
	})
	return net
}

const (
	mostParts   = 20
	usersOfPart = 10
)

// account is one that fund gives money on the rollups.
func account(i uint64) devnet.Account {
	return devnet.NewAccount(crypto.ToECDSAUnsafe(crypto.Keccak256(fmt.Append(nil, "user ", i))))
}

func fund(c *devnet.Config) {
	accounts := types.GenesisAlloc{}
	for i := range uint64(mostParts * usersOfPart) {
		accounts[account(i).Address] = types.Account{Balance: ether(1e6)}
	}
	c.State = map[uint64]types.GenesisAlloc{}
	for _, id := range c.Chains {
		c.State[id] = accounts
	}
}

// afterwards undoes something when the part has passed.
func (s *scenario) afterwards(undo func()) {
	s.t.Cleanup(func() {
		if !s.t.Failed() {
			undo()
		}
	})
}

// restartNode restarts an operator's op-node with other settings, or with the usual ones if change is nil.
func (s *scenario) restartNode(o *devnet.Operator, change func(*config.Config)) error {
	if err := o.StopNode(s.ctx); err != nil {
		return err
	}
	if change != nil {
		s.net.node.Store(&change)
		defer s.net.node.Store(nil)
	}
	return o.StartNode(s.ctx)
}

// reconfigure gives the first operator other settings until the part ends.
func (s *scenario) reconfigure(change func(*config.Config)) {
	s.t.Helper()
	require.NoError(s.t, s.restartNode(s.Operator(0), change))
	s.afterwards(func() { require.NoError(s.t, s.restartNode(s.Operator(0), nil)) })
	s.catchUp()
}

// pauseBatchers stops them until resume is called, or the part ends.
func (s *scenario) pauseBatchers() (resume func()) {
	s.t.Helper()
	require.NoError(s.t, s.StopBatchers())
	resume = func() { require.NoError(s.t, s.StartBatchers(s.ctx)) }
	s.afterwards(resume)
	return resume
}

// load sends transfers to each chain, so many in a block, until the part ends.
func (s *scenario) load(rate int) *devnet.Load {
	s.t.Helper()
	load, err := s.StartLoad(max(1, rate/int(pace.Seconds(1))))
	require.NoError(s.t, err)
	s.t.Cleanup(load.Stop)
	return load
}

// tampers has leaders call a function before they seal a slot, until the part ends.
func (s *scenario) tampers(f tamperFunc) {
	s.net.tamper.Store(&f)
	s.t.Cleanup(func() { s.net.tamper.Store(nil) })
}

// betweenSlots holds an operator that is alone at the end of a slot. So all that do sends is there when the next one begins.
func (s *scenario) betweenSlots(do func()) {
	s.t.Helper()
	held, done := make(chan struct{}), make(chan struct{})
	defer close(done)
	s.tampers(func(context.Context, sequence.Slot, []*builder.Block) {
		select {
		case held <- struct{}{}:
			<-done
		case <-done:
		}
	})
	select {
	case <-held:
		do()
	case <-s.ctx.Done():
		require.NoError(s.t, context.Cause(s.ctx))
	}
}
