package devnet

import (
	"context"
	"crypto/ecdsa"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core"
	"github.com/ethereum/go-ethereum/log"
	"github.com/ethereum/go-ethereum/p2p/enode"

	"github.com/ethereum-optimism/optimism/op-service/ioutil"
	"github.com/ethereum-optimism/optimism/op-service/jsonutil"
)

// l2Engine is one chain's execution client, in this process or in its own.
type l2Engine interface {
	HTTP() string
	WS() string
	Auth() string
	Stop(ctx context.Context) error
}

// engineConfig says how an execution client is run.
type engineConfig struct {
	Chain   uint64
	Genesis *core.Genesis
	Dir     string
	JWT     [32]byte
	Port    int        // HTTP and WebSocket; 0 takes a free one
	P2P     *engineP2P // nil: no networking
	Small   bool       // small caches
	Archive bool
	Ingress string // URL that the pool asks about interop transactions; empty: none
	Log     log.Logger
}

// engineP2P is an engine's place among those of the other operators.
type engineP2P struct {
	Key   *ecdsa.PrivateKey
	Port  int
	Peers []*enode.Node
}

// clientProgram is what differs between the execution clients that run as processes.
type clientProgram interface {
	name() string
	// prepare makes the files that the process needs, unless they are there.
	prepare(ctx context.Context, g *Geth) error
	args(g *Geth, port, authPort int) ([]string, error)
	read(line string) clientOutput
}

// clientOutput is what a line of a client's output says.
type clientOutput struct {
	listens string // host:port of an RPC that has started
	auth    bool   // that is the authenticated one
	trouble bool   // the line may say why the process ends
}

// Geth is one chain's execution client, op-geth or op-reth, as a process of its own.
type Geth struct {
	cfg     engineConfig
	program clientProgram
	binary  string
	http    string // host:port
	auth    string // host:port
	mu      sync.Mutex
	proc    *Child
}

// startClient makes the database if there is none, and runs the process until it serves RPC.
func startClient(ctx context.Context, program clientProgram, binary string, cfg engineConfig) (*Geth, error) {
	g := &Geth{cfg: cfg, program: program, binary: binary}
	if err := os.MkdirAll(cfg.Dir, 0o755); err != nil {
		return nil, err
	}
	if err := os.WriteFile(g.JWTPath(), []byte(hexutil.Encode(cfg.JWT[:])), 0o600); err != nil {
		return nil, err
	}
	if err := program.prepare(ctx, g); err != nil {
		return nil, err
	}
	return g, g.Start(ctx)
}

// JWTPath is the file of the secret of its authenticated RPC.
func (g *Geth) JWTPath() string { return filepath.Join(g.cfg.Dir, "jwt.hex") }

// JWT is that secret.
func (g *Geth) JWT() [32]byte { return g.cfg.JWT }

func (g *Geth) name() string        { return fmt.Sprintf("%s of chain %d", g.program.name(), g.cfg.Chain) }
func (g *Geth) genesisPath() string { return filepath.Join(g.cfg.Dir, "genesis.json") }
func (g *Geth) nodeKeyPath() string { return filepath.Join(g.cfg.Dir, "nodekey") }

func (g *Geth) writeGenesis() error {
	return jsonutil.WriteJSON(g.cfg.Genesis, ioutil.ToAtomicFile(g.genesisPath(), 0o644))
}

// Start runs the process on its directory, at the same ports as before.
func (g *Geth) Start(ctx context.Context) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.proc != nil {
		return fmt.Errorf("%s runs already", g.name())
	}
	port, authPort := g.cfg.Port, 0
	if g.http != "" {
		port, authPort = portOf(g.http), portOf(g.auth)
	}
	args, err := g.program.args(g, port, authPort)
	if err != nil {
		return err
	}
	l := g.cfg.Log.New("service", g.program.name(), "chain", g.cfg.Chain)
	found := make(chan clientOutput, 2) // one for each endpoint
	last, seen := "", map[bool]bool{}   // of the output's goroutine, until the child is done
	p, err := StartChild(g.name(), g.binary, args, func(line string) {
		out := g.program.read(line)
		if out.trouble {
			l.Warn("Output", "line", line)
			last = line
			return
		}
		l.Debug("Output", "line", line)
		if out.listens != "" && !seen[out.auth] {
			seen[out.auth] = true
			found <- out
		}
	})
	if err != nil {
		return err
	}
	endpoints := map[bool]string{}
	for range 2 {
		select {
		case out := <-found:
			endpoints[out.auth] = out.listens
		case <-p.Done():
			return fmt.Errorf("%s ended at its start: %w: %s", g.name(), p.err, last)
		case <-ctx.Done():
			p.Kill()
			return fmt.Errorf("%s does not serve RPC: %w", g.name(), ctx.Err())
		}
	}
	g.http, g.auth, g.proc = endpoints[false], endpoints[true], p
	go func() {
		<-p.Done()
		g.mu.Lock()
		defer g.mu.Unlock()
		if g.proc == p { // else we have ended it
			l.Error("The engine's process ended by itself", "err", p.err)
		}
	}()
	return nil
}

// HTTP and WS are the public RPC, Auth is the authenticated one.
func (g *Geth) HTTP() string { return "http://" + g.http }
func (g *Geth) WS() string   { return "ws://" + g.http }
func (g *Geth) Auth() string { return "ws://" + g.auth }

// Stop stops the process cleanly; Start runs it again.
func (g *Geth) Stop(ctx context.Context) error {
	if p := g.take(); p != nil {
		return p.Stop(ctx)
	}
	return nil
}

// Kill ends the process as a crash does.
func (g *Geth) Kill() {
	if p := g.take(); p != nil {
		p.Kill()
	}
}

// Signal sends the process a signal: SIGSTOP has it hang, SIGCONT go on.
func (g *Geth) Signal(sig syscall.Signal) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.proc == nil {
		return fmt.Errorf("%s does not run", g.name())
	}
	return g.proc.Signal(sig)
}

func (g *Geth) take() *Child {
	g.mu.Lock()
	defer g.mu.Unlock()
	p := g.proc
	g.proc = nil
	return p
}

// PID is the process's id, 0 if it does not run.
func (g *Geth) PID() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.proc == nil {
		return 0
	}
	return g.proc.PID()
}

func portOf(hostport string) int { return urlPort("//" + hostport) }

// engineStopTime is how long an engine may take to write its state when it is stopped.
const engineStopTime = 30 * time.Second
