package service

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/ethereum-optimism/optimism/op-node/rollup"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/calltree"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/gateway"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/second"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/stock"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// engineSet has the execution clients of the sequenced chains.
type engineSet struct {
	*env
	closers
	byChain  map[sequence.ChainID]engine.Engine
	public   map[sequence.ChainID]*gateway.Client // behind the gateway
	ahead    *ahead
	builders blockBuilders
	releases *releaseWatch
	// unpatched is told of a client whose blocks op-node builds, before the first of them.
	unpatched func(context.Context, sequence.ChainID)
}

func (s *engineSet) open(ctx context.Context, ready []engine.Engine) error {
	s.byChain, s.public = map[sequence.ChainID]engine.Engine{}, map[sequence.ChainID]*gateway.Client{}
	s.ahead, s.builders.metrics = newAhead(), s.metrics
	s.builders.switches = s.switches
	s.releases = newReleaseWatch()
	for id, address := range s.cfg.Gateway {
		c, err := gateway.Dial(address)
		if err != nil {
			return fmt.Errorf("gateway of chain %s: the client's address is no URL", id) // it may contain credentials
		}
		s.onClose(c.Close)
		s.public[id] = c
	}
	return s.connect(ctx, ready)
}

// engineWait is how long the start waits for engines that do not answer. After that their
// chains are left out until they answer.
const engineWait = 10 * time.Second

// stragglerWait ends that wait sooner, so long after the newest engine has answered: a dead neighbour must not keep a chain
// from its blocks.
const stragglerWait = 2 * time.Second

// awaitEngines waits until all have answered or given up, or only stragglers are left. It returns those.
func awaitEngines(ctx context.Context, dialed map[sequence.ChainID]*engine.Later) (stragglers []sequence.ChainID, _ error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	patience := time.AfterFunc(engineWait, cancel)
	defer patience.Stop()
	type answer struct {
		chain sequence.ChainID
		err   error
	}
	answers := make(chan answer, len(dialed))
	for id, l := range dialed {
		go func() { answers <- answer{id, l.Await(ctx)} }()
	}
	for range dialed {
		switch a := <-answers; {
		case a.err == nil:
			patience.Reset(stragglerWait)
		case ctx.Err() != nil:
			stragglers = append(stragglers, a.chain)
		default:
			return nil, a.err
		}
	}
	return stragglers, nil
}

// connect takes the given engines, or dials those of the configuration. An engine that does
// not answer yet holds back neither the start nor the other chains.
func (s *engineSet) connect(ctx context.Context, ready []engine.Engine) error {
	for _, e := range ready {
		s.byChain[e.Chain()] = e
	}
	late := map[sequence.ChainID]*engine.Later{}
	if ready == nil {
		late = s.dialEngines()
	}
	judged := s.addSecondEngines()
	wait, cancel := context.WithTimeout(ctx, engineWait)
	defer cancel()
	stragglers, err := awaitEngines(wait, late)
	if err != nil {
		return err
	}
	for _, id := range stragglers {
		if ctx.Err() != nil {
			return fmt.Errorf("engine of chain %s: %w", id, context.Cause(ctx))
		}
		s.log.Warn("Starting without an engine; its chain is left out until it answers", "chain", id)
	}
	if s.cfg.SecondClient != second.Require {
		return nil
	}
	for _, e := range judged {
		if slices.Contains(stragglers, e.Chain()) { // a second client catches up with the first
			continue
		}
		switch err := e.Await(wait); {
		case err == nil:
		case ctx.Err() != nil:
			return fmt.Errorf("second client of chain %s: %w", e.Chain(), err)
		default:
			s.log.Warn("Starting without a second client; its chain is left out until that has caught up", "chain", e.Chain(), "waited", engineWait)
		}
	}
	return nil
}

// dialEngines begins to dial the engines of the configuration.
func (s *engineSet) dialEngines() map[sequence.ChainID]*engine.Later {
	late := map[sequence.ChainID]*engine.Later{}
	for id, at := range s.cfg.Engines {
		s.releases.note(id, engine.Release{})
		l := engine.Connect(id, func(ctx context.Context, waiting func(error)) (engine.Engine, error) {
			e, err := s.dialEngine(ctx, &s.all.Nodes[id.ID()].Rollup, at, engine.Options{Recorder: s.metrics.Engine(id), Waiting: waiting})
			if err == nil {
				s.releases.connected(ctx, e)
			}
			return e, err
		}, s.fatal)
		s.byChain[id], late[id] = l, l
		s.onClose(l.Close)
	}
	return late
}

// addSecondEngines has the second clients of the configuration judge the blocks of their chains' engines.
func (s *engineSet) addSecondEngines() (added []*second.Engine) {
	for id, at := range s.cfg.SecondEngines {
		chain := &s.all.Nodes[id.ID()].Rollup
		e := second.New(s.byChain[id], second.Config{
			Mode: s.cfg.SecondClient, Clock: s.clock, Log: s.log,
			Patience: time.Duration(chain.BlockTime) * time.Second, // one that needs longer cannot keep up
			Dial: func(ctx context.Context, waiting func(error)) (second.Client, error) {
				opts := engine.Options{Standard: true, Recorder: s.metrics.SecondEngine(id), Waiting: waiting}
				return engine.Dial(ctx, s.log.New("client", "second"), chain, at.URL, at.JWT, opts)
			},
			Judged:  func(v second.Verdict) { s.metrics.SecondClient(id, v) },
			Trouble: func(why string) { s.troubles.Judged(id.String(), why) },
		})
		s.byChain[id] = e
		added = append(added, e)
		s.onClose(e.Stop)
	}
	return added
}

// dialEngine connects to a chain's execution client. One without sessions is used by its public RPC.
func (s *engineSet) dialEngine(ctx context.Context, cfg *rollup.Config, at config.Engine, opts engine.Options) (engine.Engine, error) {
	opts.Upgrade = true
	e, err := engine.Dial(ctx, s.log, cfg, at.URL, at.JWT, opts)
	if err == nil {
		return e, nil
	}
	if !errors.Is(err, engine.ErrNoSessions) || at.Public == "" {
		return nil, err // not a nil *Client in the interface
	}
	own, err := stock.Dial(ctx, stock.Config{
		Rollup: cfg, Auth: at.URL, JWT: at.JWT, Public: at.Public, Log: s.log, Differences: filepath.Join(s.cfg.DataDir, "differences"), Options: opts,
		Differs: func(err error) {
			s.metrics.EngineFailed(sequence.ChainID(cfg.L2ChainID.Uint64()), chains.NameEngineFault(err))
		},
	})
	if err != nil {
		return nil, err
	}
	if err := s.builders.add(own.Chain(), own); err != nil {
		own.Close()
		return nil, err
	}
	s.unpatched(ctx, own.Chain())
	s.ahead.add(own.Chain(), own)
	s.log.Info("Building blocks over the state of the chain's client", "chain", own.Chain())
	return own, nil
}

// readCallTrees makes the one reader that the RPC, the gateways and the status page use.
func (s *engineSet) readCallTrees(slots calltree.Ledger) *calltree.Reader {
	chains := map[uint64]calltree.Chain{}
	for id, e := range s.byChain {
		c := calltree.Chain{Blocks: e}
		if public, ok := s.public[id]; ok {
			c.Public = public
		}
		chains[uint64(id)] = c
	}
	return calltree.NewReader(chains, slots, s.clock.Now, s.log)
}
