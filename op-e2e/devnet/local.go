package devnet

import (
	"cmp"
	"context"
	"crypto/ecdsa"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"strings"
	"sync"

	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/log"
	"github.com/ethereum/go-ethereum/p2p/enode"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/dev/relayer"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/service"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// devnetJWT protects the engines' authenticated ports. Only a devnet's own tools reach
// them; the secret is as public as the keys.
func devnetJWT() [32]byte { return crypto.Keccak256Hash([]byte("op-shared-sequencer devnet")) }

// localOperator is an operator in this process: its engines, which may be processes of
// their own, and its op-node. Not for concurrent use.
type localOperator struct {
	plan    *operatorPlan
	genesis *genesis.Output
	keys    *genesis.Keys
	log     log.Logger
	// sequencer, configure and options change what the op-node is given. May be nil.
	sequencer  func(*config.SharedSequencer)
	configure  func(*config.Config)
	options    func(*service.Options)
	clientDial func(addr string) string // may be nil
	// fail is called when the op-node asks to be stopped.
	fail func(error)

	engines map[uint64]l2Engine
	node    *service.Service
}

// startEngines opens all engines at once: each takes half a second.
func (o *localOperator) startEngines(ctx context.Context) error {
	made, errs := make([]l2Engine, len(o.plan.Chains)), make([]error, len(o.plan.Chains))
	var wg sync.WaitGroup
	for i, id := range o.plan.Chains {
		wg.Go(func() { made[i], errs[i] = o.startEngine(ctx, id) })
	}
	wg.Wait()
	o.engines = map[uint64]l2Engine{}
	for i, id := range o.plan.Chains {
		if errs[i] == nil {
			o.engines[id] = made[i]
			o.plan.Engine[id] = urlPort(made[i].HTTP())
		}
	}
	return errors.Join(errs...)
}

func (o *localOperator) startEngine(ctx context.Context, id uint64) (l2Engine, error) {
	cfg, err := o.engineConfig(id)
	if err != nil {
		return nil, err
	}
	if o.plan.Mode != Embedded {
		return startClient(ctx, o.plan.Mode.program(), o.plan.Geth, cfg)
	}
	return startEmbedded(cfg)
}

func (o *localOperator) engineConfig(id uint64) (engineConfig, error) {
	cfg := engineConfig{
		Chain: id, Genesis: o.genesis.L2[id], Dir: engineDir(o.plan.Dir, id), JWT: devnetJWT(),
		Port: o.plan.Engine[id], Small: o.plan.Small, Archive: o.plan.Archive, Log: o.log,
	}
	if o.plan.Filter {
		cfg.Ingress = localURL(o.plan.RPC)
	}
	if port, ok := o.plan.EngineP2P[id]; ok {
		p2p := &engineP2P{Port: port, Key: must.Get(o.keys.EngineNode(o.plan.Index, id))}
		for _, url := range o.plan.EnginePeers[id] {
			n, err := enode.ParseV4(url)
			if err != nil {
				return cfg, fmt.Errorf("peer of the engine of chain %d: %w", id, err)
			}
			p2p.Peers = append(p2p.Peers, n)
		}
		cfg.P2P = p2p
	}
	return cfg, nil
}

// startNode runs the op-node on the engines. It comes back at the same ports.
func (o *localOperator) startNode(ctx context.Context) error {
	if o.node != nil {
		return errors.New("op-node runs already")
	}
	p := o.plan
	nc := nodeConfig{
		Dir: filepath.Join(p.Dir, "node"), Genesis: o.genesis, JWT: devnetJWT(),
		L1:      l1Endpoints{Config: o.genesis.L1.Config, RPC: p.L1, Beacon: p.Beacon},
		Engines: map[uint64]string{}, Embedded: map[uint64]*embeddedEngine{}, Port: p.Node, Metrics: p.Metrics, ConfDepth: p.ConfDepth, L1Poll: p.L1Poll, Sequence: true,
		P2P: p.P2P, Signers: map[uint64]*ecdsa.PrivateKey{}, DAServers: p.DAServers,
	}
	var ready []engine.Engine
	for _, id := range p.Chains {
		nc.Engines[id] = o.route(o.engines[id].Auth())
		if e, ok := o.engines[id].(*embeddedEngine); ok {
			ready, nc.Embedded[id] = append(ready, e.node.Engine()), e
		}
		if p.Follower || p.P2P && !p.Keyless {
			nc.Signers[id] = must.Get(o.keys.SequencerP2P(id))
		}
	}
	cfg, err := nc.config()
	if err != nil {
		return err
	}
	if err := o.sharedConfig(&cfg.SharedSequencer); err != nil {
		return err
	}
	cfg.SharedSequencer.Wallets = map[sequence.ChainID]string{}
	for _, id := range p.Chains {
		cfg.SharedSequencer.Wallets[sequence.ChainID(id)] = o.engines[id].HTTP()
	}
	cfg.SharedSequencer.Gateway = maps.Clone(cfg.SharedSequencer.Wallets)
	for id, port := range p.Mempools {
		cfg.SharedSequencer.Gateway[sequence.ChainID(id)] = localURL(port)
	}
	if p.Mode != Embedded {
		cfg.SharedSequencer.Engines = enginesOf(nc.Engines, devnetJWT())
	}
	if p.Mode.unpatched() {
		for id, e := range cfg.SharedSequencer.Engines {
			e.Public = o.route(o.engines[uint64(id)].WS())
			cfg.SharedSequencer.Engines[id] = e
		}
	}
	if o.sequencer != nil {
		o.sequencer(&cfg.SharedSequencer)
	}
	if o.configure != nil {
		o.configure(cfg)
	}
	if s := &cfg.SharedSequencer; s.Rotation == config.Solo { // a set has the parameter in its genesis
		optIn(s, p.Chains, p.Kinds)
	}
	opts := service.Options{
		Version: "devnet", Engines: ready, ABIs: p.ABIs,
		RequestStop: func(err error) { o.fail(fmt.Errorf("op-node asks to stop: %w", err)) },
	}
	if o.options != nil {
		o.options(&opts)
	}
	node, err := service.New(o.log.New("service", "op-node"), cfg, opts)
	if err != nil {
		return err
	}
	if err := node.Start(ctx); err != nil {
		return err
	}
	o.node = node
	p.Node, p.RPC, p.Status = urlPort(node.NodeURL()), urlPort(node.SharedSequencerURL()), urlPort(node.StatusPageURL())
	p.Subblocks = urlPort(node.SubblocksURL())
	return nil
}

// route is the URL at which op-node reaches a client's WebSocket.
func (o *localOperator) route(url string) string {
	if o.clientDial == nil {
		return url
	}
	return "ws://" + o.clientDial(strings.TrimPrefix(url, "ws://"))
}

// sharedConfig fills in the shared sequencer's part of the configuration.
func (o *localOperator) sharedConfig(s *config.SharedSequencer) (err error) {
	p := o.plan
	*s = config.DefaultSharedSequencer()
	p.Tuning.apply(s)
	s.Enabled, s.Chains, s.DataDir = true, chainIDs(p.Chains), filepath.Join(p.Dir, sequencerDir)
	s.RPC = config.RPC{ListenAddr: "127.0.0.1", ListenPort: p.RPC}
	if p.StatusPage {
		s.Status = config.RPC{ListenAddr: "127.0.0.1", ListenPort: p.Status}
	}
	s.Relays.Mode = cmp.Or(p.Relays, s.Relays.Mode)
	setOrdering(s, p.Order, p.BundleOrder, p.BundleShare)
	s.SoloVersion = p.Protocol
	features(s, p.Encrypted)
	if p.Streams {
		s.Streams = config.RPC{ListenAddr: "127.0.0.1", ListenPort: p.Subblocks}
	}
	s.RelayerKey = relayer.KeyFor(o.genesis.L1.Alloc)
	if p.Operators == "" {
		return nil
	}
	s.Rotation = config.CometBFT
	s.Agreement.Listen, s.Agreement.Peers = p.Listen, p.Peers
	if s.Agreement.Operators, err = operators.LoadGenesis(p.Operators); err != nil {
		return err
	}
	if p.Prover != nil {
		if s.Agreement.ProverKey, err = o.keys.User(*p.Prover); err != nil {
			return err
		}
	}
	s.Agreement.Follower = p.Follower
	if !p.Follower {
		s.Agreement.OperatorKey, err = o.keys.Operator(p.Index)
	}
	return err
}

func (o *localOperator) stopNode(ctx context.Context) error {
	node := o.node
	o.node = nil
	if node == nil {
		return nil
	}
	return node.Stop(ctx)
}

// stop ends the op-node, then the engines.
func (o *localOperator) stop(ctx context.Context) error {
	var errs []error
	if err := o.stopNode(ctx); err != nil {
		errs = append(errs, fmt.Errorf("stop op-node: %w", err))
	}
	for _, id := range o.plan.Chains {
		e := o.engines[id]
		if e == nil {
			continue
		}
		if err := Within(ctx, engineStopTime, e.Stop); err != nil {
			errs = append(errs, fmt.Errorf("stop the engine of chain %d: %w", id, err))
		}
	}
	o.engines = nil
	return errors.Join(errs...)
}

func enginesOf(auth map[uint64]string, jwt [32]byte) map[sequence.ChainID]config.Engine {
	out := map[sequence.ChainID]config.Engine{}
	for id, u := range auth {
		out[sequence.ChainID(id)] = config.Engine{URL: u, JWT: jwt}
	}
	return out
}
