package service

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/ethereum-optimism/optimism/op-node/rollup"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/second"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/stock"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// engineWait is how long the start waits for engines that do not answer. After that their
// chains are left out until they answer.
const engineWait = 10 * time.Second

// connectEngines returns the given engines, or dials those of the configuration. An engine that does
// not answer yet holds back neither the start nor the other chains.
func (sh *shared) connectEngines(ctx context.Context, cfg *config.Config, ready []engine.Engine) (map[sequence.ChainID]engine.Engine, error) {
	out := map[sequence.ChainID]engine.Engine{}
	for _, e := range ready {
		out[e.Chain()] = e
	}
	late := map[sequence.ChainID]*engine.Later{}
	if ready == nil {
		late = sh.dialEngines(cfg, out)
	}
	judged := sh.addSecondEngines(cfg, out)
	wait, cancel := context.WithTimeout(ctx, engineWait)
	defer cancel()
	for id, l := range late {
		switch err := l.Await(wait); {
		case err == nil:
		case ctx.Err() != nil:
			return nil, fmt.Errorf("engine of chain %s: %w", id, err)
		case wait.Err() != nil:
			sh.log.Warn("Starting without an engine; its chain is left out until it answers", "chain", id, "waited", engineWait)
		default:
			return nil, err
		}
	}
	if cfg.SharedSequencer.SecondClient != second.Require {
		return out, nil
	}
	for _, e := range judged {
		switch err := e.Await(wait); {
		case err == nil:
		case ctx.Err() != nil:
			return nil, fmt.Errorf("second client of chain %s: %w", e.Chain(), err)
		default:
			sh.log.Warn("Starting without a second client; its chain is left out until that has caught up", "chain", e.Chain(), "waited", engineWait)
		}
	}
	return out, nil
}

// dialEngines begins to dial the engines of the configuration, and adds them to out.
func (sh *shared) dialEngines(cfg *config.Config, out map[sequence.ChainID]engine.Engine) map[sequence.ChainID]*engine.Later {
	late := map[sequence.ChainID]*engine.Later{}
	for id, at := range cfg.SharedSequencer.Engines {
		l := engine.Connect(id, func(ctx context.Context, waiting func(error)) (engine.Engine, error) {
			return sh.dialEngine(ctx, &cfg.Nodes[id.ID()].Rollup, at, engine.Options{Recorder: sh.metrics.Engine(id), Waiting: waiting})
		}, sh.fatal)
		out[id], late[id] = l, l
		sh.closers = append(sh.closers, func() error { l.Close(); return nil })
	}
	return late
}

// addSecondEngines has the second clients of the configuration judge the blocks of their chains' engines.
func (sh *shared) addSecondEngines(cfg *config.Config, engines map[sequence.ChainID]engine.Engine) (added []*second.Engine) {
	for id, at := range cfg.SharedSequencer.SecondEngines {
		chain := &cfg.Nodes[id.ID()].Rollup
		e := second.New(engines[id], second.Config{
			Mode: cfg.SharedSequencer.SecondClient, Clock: sh.clock, Log: sh.log,
			Patience: time.Duration(chain.BlockTime) * time.Second, // one that needs longer cannot keep up
			Dial: func(ctx context.Context, waiting func(error)) (second.Client, error) {
				opts := engine.Options{Standard: true, Recorder: sh.metrics.SecondEngine(id), Waiting: waiting}
				return engine.Dial(ctx, sh.log.New("client", "second"), chain, at.URL, at.JWT, opts)
			},
			Judged:  func(v second.Verdict) { sh.metrics.SecondClient(id, v) },
			Trouble: func(why string) { sh.troubles.Judged(id.String(), why) },
		})
		engines[id] = e
		added = append(added, e)
		sh.closers = append(sh.closers, func() error { e.Stop(); return nil })
	}
	return added
}

// dialEngine connects to a chain's execution client. One without sessions is used by its public RPC.
func (sh *shared) dialEngine(ctx context.Context, cfg *rollup.Config, at config.Engine, opts engine.Options) (engine.Engine, error) {
	e, err := engine.Dial(ctx, sh.log, cfg, at.URL, at.JWT, opts)
	if err == nil {
		return e, nil
	}
	if !errors.Is(err, engine.ErrNoSessions) || at.Public == "" {
		return nil, err // not a nil *Client in the interface
	}
	own, err := stock.Dial(ctx, stock.Config{
		Rollup: cfg, Auth: at.URL, JWT: at.JWT, Public: at.Public, Log: sh.log, Differences: filepath.Join(sh.cfg.DataDir, "differences"), Options: opts,
		Differs: func(err error) {
			sh.metrics.EngineFailed(sequence.ChainID(cfg.L2ChainID.Uint64()), chains.NameEngineFault(err))
		},
	})
	if err != nil {
		return nil, err
	}
	sh.ahead.add(own.Chain(), own)
	sh.builders.add(own.Chain(), own)
	sh.log.Info("Building blocks over the state of the chain's client", "chain", own.Chain())
	return own, nil
}
