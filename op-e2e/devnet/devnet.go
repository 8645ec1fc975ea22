// Package devnet runs the whole system on one machine: an L1, op-geth and op-node with
// the shared sequencer for a set of rollups, a batcher per rollup and a proposer. It is
// behind `make devnet`, `make demo` and the system tests.
package devnet

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/log"
	"github.com/gofrs/flock"

	altda "github.com/ethereum-optimism/optimism/op-alt-da"
	"github.com/ethereum-optimism/optimism/op-batcher/batcher"
	"github.com/ethereum-optimism/optimism/op-proposer/proposer"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/progress"
)

// Devnet is a running devnet.
type Devnet struct {
	cfg     Config
	log     log.Logger
	dir     string
	lock    *flock.Flock // nil until the directory is ours
	genesis *genesis.Output
	keys    *genesis.Keys
	chains  []uint64 // ascending

	l1        *L1
	daServers map[uint64]*altda.DAServer // of the chains with Alt-DA
	ops       []*Operator                // of the set as it began
	joiners   []*Operator
	followers []*Operator

	mu        sync.Mutex
	batchers  map[uint64]*batcher.BatcherService
	proposers []*proposer.ProposerService
	failed    chan error
}

// Start makes a devnet, or goes on with the one in cfg.Dir. When it returns, all
// services run and every op-node answers. On an error everything is stopped.
func Start(ctx context.Context, cfg Config) (_ *Devnet, err error) {
	if err := cfg.Check(); err != nil {
		return nil, err
	}
	d := &Devnet{
		cfg: cfg, log: cfg.Log, dir: cfg.Dir, keys: must.Get(genesis.DevKeys()), chains: slices.Sorted(slices.Values(cfg.Chains)),
		batchers: map[uint64]*batcher.BatcherService{}, failed: make(chan error, 1),
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, Within(context.WithoutCancel(ctx), time.Minute, d.Stop))
		}
	}()
	if d.dir == "" {
		if d.dir, err = os.MkdirTemp("", "devnet-"); err != nil {
			return nil, err
		}
		d.cfg.RemoveDir = true
	}
	if d.dir, err = filepath.Abs(d.dir); err != nil {
		return nil, err
	}
	if err := d.prepare(ctx); err != nil {
		return nil, err
	}
	if cfg.Progress != nil {
		cfg.Progress("starting the services")
	}
	if err := d.startL1(); err != nil {
		return nil, err
	}
	if err := d.startDAServers(); err != nil {
		return nil, err
	}
	if cfg.Bare {
		return d, nil
	}
	if err := d.startOperators(ctx); err != nil {
		return nil, err
	}
	if err := each(ctx, slices.Concat(d.ops, d.followers), (*Operator).awaitAgreedBlocks); err != nil {
		return nil, err
	}
	if err := d.StartBatchers(ctx); err != nil {
		return nil, err
	}
	if !cfg.NoProposer {
		for _, set := range d.genesis.Sets() {
			if err := d.startProposer(ctx, set[0]); err != nil {
				return nil, err
			}
		}
	}
	return d, d.writeEndpoints()
}

// prepare makes or loads the genesis.
func (d *Devnet) prepare(ctx context.Context) error {
	if err := os.MkdirAll(d.dir, 0o755); err != nil {
		return err
	}
	lock := flock.New(filepath.Join(d.dir, "lock"))
	if ok, err := lock.TryLock(); err != nil {
		return fmt.Errorf("lock %s: %w", d.dir, err)
	} else if !ok {
		return fmt.Errorf("another devnet runs in %s: stop it, or use another directory", d.dir)
	}
	d.lock = lock
	if err := d.cfg.keep(d.dir); err != nil {
		return err
	}
	// Endpoints of an earlier run would send tools to nowhere.
	if err := os.Remove(filepath.Join(d.dir, EndpointsFile)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	var err error
	dir := genesisPath(d.dir)
	d.genesis, err = genesis.Load(dir)
	if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	artifacts := d.cfg.Artifacts
	if artifacts == "" {
		if artifacts, err = genesis.FindArtifacts("."); err != nil {
			return err
		}
	}
	gc := genesis.DevConfig(artifacts, now()-uint64(d.cfg.GenesisAge/time.Second), d.chains...)
	for i := range gc.Chains {
		gc.Chains[i].BlockTime = d.cfg.blockTime(gc.Chains[i].ID)
		gc.Chains[i].Kind = d.cfg.Kinds[gc.Chains[i].ID]
	}
	gc.MessageExpiry, gc.Lean = d.cfg.MessageExpiry, d.cfg.LeanGenesis
	gc.Karst, gc.Lagoon = uint64(d.cfg.KarstIn/time.Second), uint64(d.cfg.LagoonIn/time.Second)
	gc.CacheDir = filepath.Join(filepath.Dir(filepath.Dir(artifacts)), "genesis")
	gc.Sets = d.cfg.Sets
	gc.BaseFee = d.cfg.BaseFee
	gc.Progress = d.cfg.Progress
	if d.genesis, err = genesis.Build(ctx, gc); err != nil {
		return err
	}
	d.addState()
	return d.genesis.Write(dir)
}

func genesisPath(root string) string { return filepath.Join(root, genesisDir) }

func (d *Devnet) startL1() (err error) {
	d.l1, err = StartL1(L1Config{
		Dir: filepath.Join(d.dir, "l1"), Genesis: d.genesis.L1, BlockTime: d.cfg.L1BlockTime, Finality: d.cfg.L1Finality,
		HTTPPort: d.cfg.Ports.L1, WSPort: d.cfg.Ports.L1, BeaconPort: d.cfg.Ports.Beacon, Log: d.log,
	})
	return err
}

// startOperators lays out the set and starts it.
func (d *Devnet) startOperators(ctx context.Context) error {
	plans, err := d.plans()
	if err != nil {
		return err
	}
	for _, p := range plans {
		o, err := d.newOperator(p)
		if err != nil {
			return err
		}
		switch {
		case p.Follower:
			d.followers = append(d.followers, o)
		case p.Index < d.cfg.operators():
			d.ops = append(d.ops, o)
		default:
			d.joiners = append(d.joiners, o)
		}
	}
	running := slices.Concat(d.ops, d.followers)
	if d.cfg.Separate {
		return each(ctx, running, (*Operator).Start)
	}
	// One operator's engines after the other's: each finds those before it, and no two
	// connect to each other at the same time, of which connections op-geth may refuse both.
	for _, o := range running {
		if err := o.startEngines(ctx); err != nil {
			return o.wrap(err)
		}
	}
	return each(ctx, running, (*Operator).StartNode)
}

// each does something with operators at once.
func each(ctx context.Context, ops []*Operator, f func(*Operator, context.Context) error) error {
	errs := make([]error, len(ops))
	var wg sync.WaitGroup
	for i, o := range ops {
		wg.Go(func() { errs[i] = f(o, ctx) })
	}
	wg.Wait()
	return errors.Join(errs...)
}

// sources are the nodes that batchers and the proposer read.
func (d *Devnet) sources() []*Operator {
	if len(d.followers) > 0 {
		return d.followers
	}
	return d.ops
}

// urls are where all sources serve something, the first one's first.
func (d *Devnet) urls(of func(*Operator) string) []string {
	var out []string
	for _, o := range d.sources() {
		out = append(out, of(o))
	}
	return out
}

// StartBatchers runs a batcher per chain; part of Start, and for tests that stopped them.
func (d *Devnet) StartBatchers(ctx context.Context) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.cfg.NoBatcher {
		return nil
	}
	for _, id := range d.chains {
		if d.batchers[id] != nil {
			continue
		}
		b, err := d.startBatcher(ctx, id)
		if err != nil {
			return err
		}
		d.batchers[id] = b
	}
	return nil
}

// StopBatchers stops the batchers.
func (d *Devnet) StopBatchers() error {
	var errs []error
	for _, id := range d.chains {
		errs = append(errs, d.StopBatcher(id))
	}
	return errors.Join(errs...)
}

// StopBatcher stops that of one chain, if it runs.
func (d *Devnet) StopBatcher(chain uint64) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	b := d.batchers[chain]
	if b == nil {
		return nil
	}
	delete(d.batchers, chain)
	if err := stopNow(b); err != nil {
		return fmt.Errorf("op-batcher of chain %d: %w", chain, err)
	}
	return nil
}

// Stop ends everything, each part before what it uses.
func (d *Devnet) Stop(ctx context.Context) error {
	var errs []error
	add := func(what string, err error) {
		if err != nil {
			errs = append(errs, fmt.Errorf("stop %s: %w", what, err))
		}
	}
	add("the batchers", d.StopBatchers())
	for _, p := range d.proposers {
		add("op-proposer", stopNow(p))
	}
	d.proposers = nil
	all := slices.Concat(d.ops, d.joiners, d.followers)
	add("the operators", each(ctx, all, (*Operator).Stop))
	for _, server := range d.daServers {
		add("a DA server", server.Stop())
	}
	d.daServers = nil
	if d.l1 != nil {
		add("L1", d.l1.Close())
		d.l1 = nil
	}
	if d.lock == nil {
		return errors.Join(errs...)
	}
	add("the lock", d.lock.Unlock())
	d.lock = nil
	if d.cfg.RemoveDir {
		add("the directory", os.RemoveAll(d.dir))
	}
	return errors.Join(errs...)
}

func (d *Devnet) fail(err error) {
	d.log.Error("The devnet cannot go on", "err", err)
	select {
	case d.failed <- err:
	default:
	}
}

// Failed gives the reason when a part ended that the devnet cannot do without.
func (d *Devnet) Failed() <-chan error { return d.failed }

// urlPort is the port of a URL, 0 if it has none.
func urlPort(s string) int {
	u, err := url.Parse(s)
	if err != nil {
		return 0
	}
	n, _ := strconv.Atoi(u.Port())
	return n
}

// WhileRunning returns a context that also ends, with the reason, when the devnet cannot go on. It takes that from Failed,
// until end is called.
func (d *Devnet) WhileRunning(ctx context.Context) (_ context.Context, end func()) {
	ctx, fail := context.WithCancelCause(ctx)
	var watching sync.WaitGroup
	watching.Go(func() {
		select {
		case err := <-d.failed:
			fail(err)
		case <-ctx.Done():
		}
	})
	return ctx, func() { fail(nil); watching.Wait() }
}

// Run starts a devnet, does f, and stops the devnet. f's context also ends when the devnet cannot go on.
// Unless cfg has a Progress, a slow start shows its steps on the standard error.
func Run(ctx context.Context, cfg Config, f func(context.Context, *Devnet) error) error {
	starting, cancel := context.WithTimeout(ctx, pace.Of(5*time.Minute+30*time.Second*time.Duration(len(cfg.Chains))))
	defer cancel()
	started := func() {}
	if cfg.Progress == nil {
		cfg.Progress, started = progress.Show(os.Stderr)
	}
	d, err := Start(starting, cfg)
	started()
	if err != nil {
		if ctx.Err() != nil {
			return fmt.Errorf("interrupted while starting: %w", context.Cause(ctx))
		}
		return fmt.Errorf("start: %w", err)
	}
	running, end := d.WhileRunning(ctx)
	err = f(running, d)
	end()
	if cause := context.Cause(running); ctx.Err() == nil && !errors.Is(cause, context.Canceled) && !errors.Is(err, cause) {
		err = errors.Join(cause, err)
	}
	return errors.Join(err, Within(context.WithoutCancel(ctx), pace.Of(time.Minute), d.Stop))
}
