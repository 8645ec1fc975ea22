// Package lonegeth runs one op-geth process as init sets it up, and takes op-node's place at its Engine API. So a test gets
// hundreds of blocks in seconds, and decides when op-geth rewinds, stops or crashes.
//
// A Chain says which blocks there should be. Geth.Follow gives them to op-geth, and Geth.Check compares what op-geth serves
// with what those blocks have to do.
package lonegeth

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/node"
	"github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/network"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/systemtest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

const chainID = 901

// ErrExited means that op-geth ended before it served its RPC.
var ErrExited = errors.New("op-geth has exited")

// Setup is how init was run.
type Setup string

const (
	Default Setup = "Default"
	// KeepProofs has op-geth index its histories. It then serves the state of all blocks.
	KeepProofs Setup = "KeepProofs"
)

// Geth is a data directory, and the op-geth that runs on it.
type Geth struct {
	// Program is the op-geth of the next start.
	Program string

	t       *testing.T
	ctx     context.Context
	command *network.Command
	genesis common.Hash
	log     *os.File

	public, engine *rpc.Client
	process        *devnet.Child
	lastWords      string // the process's last line; valid once it has ended
}

// New has a program make a data directory. Beyond init's settings, op-geth serves debug_*, with which the test rewinds it and
// looks into its database.
func New(t *testing.T, program string, setup Setup) *Geth {
	g := &Geth{Program: program, t: t, ctx: systemtest.Context(t)}
	home := g.setUp(setup)
	g.command = home.Clients[chainID]
	g.command.Set("http.api", g.command.Get("http.api")+",debug")
	g.command.Env["OP_GETH_LAZY_KZG"] = "1" // or each start takes seconds
	require.NoError(t, g.command.RunPrepare(g.ctx, program))

	secret, err := os.ReadFile(g.command.Get("authrpc.jwtsecret"))
	require.NoError(t, err)
	auth := node.NewJWTAuth(common.HexToHash(strings.TrimSpace(string(secret))))
	g.engine, err = rpc.DialOptions(g.ctx, home.URL(network.Auth, chainID), rpc.WithHTTPAuth(auth))
	require.NoError(t, err)
	g.public, err = rpc.DialContext(g.ctx, home.URL(network.Public, chainID))
	require.NoError(t, err)
	g.log, err = os.Create(systemtest.LogFile(t))
	require.NoError(t, err)
	t.Cleanup(func() {
		if g.process != nil {
			g.Kill()
		}
		g.engine.Close()
		g.public.Close()
		_ = g.log.Close()
	})
	return g
}

// setUp runs init for an operator of one chain, whose genesis has the contract that all blocks call.
func (g *Geth) setUp(setup Setup) *network.Home {
	artifacts, err := genesis.FindArtifacts(".")
	require.NoError(g.t, err)
	// op-geth indexes old state only while its head is recent.
	config := genesis.DevConfig(artifacts, uint64(time.Now().Unix()), chainID, chainID+1)
	config.Lean = true
	config.CacheDir = filepath.Join(filepath.Dir(filepath.Dir(artifacts)), "genesis")
	built, err := genesis.Build(g.ctx, config)
	require.NoError(g.t, err)
	built.L2[chainID].Alloc[contract] = types.Account{Code: contractCode(), Balance: common.Big0}
	g.genesis = built.L2[chainID].ToBlock().Hash()
	built.Rollup[chainID].Genesis.L2.Hash = g.genesis

	dir := g.t.TempDir()
	listen, err := network.Loopback(len(config.Chains))
	require.NoError(g.t, err)
	m := network.Manifest{
		Genesis: filepath.Join(dir, "genesis"), Chains: []uint64{chainID, chainID + 1}, L1BlockTime: 12, Client: devnet.Process,
		Params: protocol.Default(), Small: true, KeepProofs: setup == KeepProofs,
		Nodes: []network.Node{{Dir: filepath.Join(dir, "operator"), L1: "http://l1:8545", Beacon: "http://l1:5052", Listen: listen}},
	}
	require.NoError(g.t, built.Write(m.Genesis))
	made, err := network.Make(g.ctx, m)
	require.NoError(g.t, err)
	return made.Homes[0]
}

// Env has op-geth's settings.
func (g *Geth) Env() map[string]string { return g.command.Env }

// Path is that of a file in op-geth's data directory.
func (g *Geth) Path(name string) string {
	return filepath.Join(g.command.Get("datadir"), "geth", name)
}

// Note writes a line between those of op-geth's log.
func (g *Geth) Note(format string, args ...any) {
	_, _ = fmt.Fprintf(g.log, "--- "+format+"\n", args...)
}

// Launch starts the process, and does not wait for it.
func (g *Geth) Launch() {
	g.t.Helper()
	g.Note("start of %s", g.Program)
	var err error
	g.process, err = devnet.StartCommand("op-geth", g.command.Cmd(g.ctx, g.Program), func(line string) {
		g.lastWords = line
		_, _ = fmt.Fprintln(g.log, line)
	})
	require.NoError(g.t, err)
}

// Await waits until the process answers on both ports. If it ends first, the error is ErrExited with its last line.
func (g *Geth) Await() error {
	for {
		if errors.Join(g.call(nil, "eth_chainId"), g.engine.CallContext(g.ctx, nil, "eth_chainId")) == nil {
			return nil
		}
		select {
		case <-g.process.Done():
			return fmt.Errorf("%w: %s", ErrExited, g.lastWords)
		case <-g.ctx.Done():
			return fmt.Errorf("op-geth does not answer: %w", g.ctx.Err())
		case <-time.After(20 * time.Millisecond):
		}
	}
}

// Start is Launch and Await.
func (g *Geth) Start() error {
	g.Launch()
	return g.Await()
}

// Stop ends the process cleanly, with SIGTERM. Just after its start, op-geth ignores SIGINT if the test does.
func (g *Geth) Stop() error {
	if err := g.process.Signal(syscall.SIGTERM); err != nil {
		return err
	}
	select {
	case <-g.process.Done():
	case <-g.ctx.Done():
	}
	return g.process.Stop(g.ctx) // which says how it has ended
}

// Kill ends the process with SIGKILL. It may be called during any other method but Launch and Start.
func (g *Geth) Kill() { g.process.Kill() }

func (g *Geth) call(result any, method string, args ...any) error {
	if err := g.public.CallContext(g.ctx, result, method, args...); err != nil {
		return fmt.Errorf("%s%v: %w", method, args, err)
	}
	return nil
}
