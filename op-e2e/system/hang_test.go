package system

import (
	"context"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/faultnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/systemtest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
)

// processes gives engines of their own processes.
func processes(t *testing.T) func(*devnet.Config) {
	geth := systemtest.Program(t, "op-geth")
	return func(c *devnet.Config) { c.Engines, c.Geth = devnet.Process, geth }
}

// hang stops an operator's engine of chain B without ending it: it takes calls and answers none.
func (s *scenario) hang(operator int) (goOn func()) {
	s.t.Helper()
	g := s.Operator(operator).EngineProcess(chainB)
	require.NoError(s.t, g.Signal(syscall.SIGSTOP))
	s.t.Cleanup(func() { _ = g.Signal(syscall.SIGCONT) }) // it has to end with the devnet
	return func() { require.NoError(s.t, g.Signal(syscall.SIGCONT)) }
}

// awaitStatus waits until an operator says something of a chain, and of itself.
func (s *scenario) awaitStatus(what string, operator int, ok func(*rpc.Status) bool) {
	s.t.Helper()
	s.until(what, func(ctx context.Context) (bool, error) {
		st, err := s.Operator(operator).Status(ctx)
		return err == nil && ok(st), err
	})
}

// awaitBlocks waits for so many more blocks of a chain.
func (s *scenario) awaitBlocks(chain, more uint64) {
	s.t.Helper()
	require.NoError(s.t, s.AwaitBlock(s.ctx, chain, s.head(chain)+more))
}

func reasonOf(st *rpc.Status, chain uint64) string {
	for _, c := range st.Chains {
		if uint64(c.ChainID) == chain {
			return c.Reason
		}
	}
	return "there is no such chain"
}

func engineHangs(s *scenario) { engineFails(s, func() (back func()) { return s.hang(0) }) }

// engineFails: while an engine of chain B does not answer, it holds up its own chain alone, and nobody who
// asks. When it is back, its chain catches up, and has lost nothing.
func engineFails(s *scenario, fail func() (back func())) {
	before := s.heads()
	back := fail()
	s.awaitStatus("status to name the engine", 0, func(st *rpc.Status) bool { return strings.Contains(reasonOf(st, chainB), "its engine failed") })
	s.awaitBlocks(chainA, 15)
	s.awaitStatus("the other chain to be ready", 0, func(st *rpc.Status) bool { return reasonOf(st, chainA) == "" })
	back()
	s.catchUp()
	s.awaitStatus("both chains to be ready", 0, func(st *rpc.Status) bool { return reasonOf(st, chainA)+reasonOf(st, chainB) == "" })
	s.keeps(before)
}

// twoEnginesHang: of four operators, two have a client that hangs. Too few can build on its chain, and all go on with
// the other one.
func twoEnginesHang(s *scenario) {
	goOn := []func(){s.hang(0), s.hang(1)}
	s.awaitStatus("too few operators for the chain", 2, func(st *rpc.Status) bool { return strings.Contains(reasonOf(st, chainB), "too few operators") })
	s.awaitStatus("status to name the engine", 1, func(st *rpc.Status) bool { return strings.Contains(reasonOf(st, chainB), "its engine failed") })
	s.awaitBlocks(chainA, 15)
	for _, f := range goOn {
		f()
	}
	s.catchUp()
	s.sameChains()
}

// l1Link is an operator's way to L1.
type l1Link struct {
	net  *faultnet.Network
	host string
}

const l1Node = -1

func (l *l1Link) proxy(t *testing.T) func(*devnet.Config) {
	return func(c *devnet.Config) {
		l.net = proxies(t)
		c.L1Dial = func(operator int, addr string) string {
			l.host = l.net.Link(operator, l1Node, addr)
			return l.host
		}
	}
}

// hangs: an L1 that takes every call and answers none holds up no slot. Status names it.
func (l *l1Link) hangs(s *scenario) {
	first := s.head(chainA)
	named := func(st *rpc.Status) bool {
		return slices.ContainsFunc(st.Troubles, func(t rpc.Trouble) bool { return t.Kind == "l1" && t.What == l.host })
	}
	l.net.Set(l1Node, true)
	s.awaitStatus("status to name L1", 0, named)
	s.awaitBlocks(chainA, 15)
	s.awaitStatus("both chains to be ready, and L1 to be silent", 0, func(st *rpc.Status) bool {
		return named(st) && reasonOf(st, chainA)+reasonOf(st, chainB) == ""
	})
	l.net.Set(l1Node, false)
	s.awaitStatus("L1 to answer", 0, func(st *rpc.Status) bool { return !named(st) })
	at := s.L1().Head().Number.Uint64()
	s.until("the chains to follow L1 again", func(context.Context) (bool, error) {
		return s.block(chainA, s.head(chainA)).Origin.Number >= at, nil
	})
	s.lockstep(first)
}
