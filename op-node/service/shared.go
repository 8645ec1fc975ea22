package service

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/log"
	"github.com/ethereum/go-ethereum/node"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/ethereum-optimism/optimism/op-core/interop/depset"
	opnodeconfig "github.com/ethereum-optimism/optimism/op-node/config"
	"github.com/ethereum-optimism/optimism/op-service/eth"
	oprpc "github.com/ethereum-optimism/optimism/op-service/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/calltree"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/credit"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/external"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/gateway"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/intake"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/stake"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/steadyclock"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/throttle"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/contradiction"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/dryrun"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/durable"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/envelope"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor/history"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/metrics"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/refund"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/relay"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequencer"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/statuspage"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/stream"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/tracing"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/trouble"
)

// shared is the shared sequencer with all its parts.
type shared struct {
	log     log.Logger
	cfg     *config.SharedSequencer
	version string
	// fatal ends the process, and keeps the reason for its next start.
	fatal func(error)
	// clock is the time of all parts. Only the engines' tokens have the wall clock's, as the engines go by that.
	clock     *steadyclock.Clock
	clockFile *steadyclock.File

	core      *sequencer.Sequencer
	engines   map[sequence.ChainID]engine.Engine
	callTrees *calltree.Reader
	executor  *executor.Executor
	history   *history.History
	ledger    *ledger.Ledger
	journal   *contradiction.Journal
	pool      *bundlepool.Pool
	poolFile  string
	envelopes *durable.Journal[lane.Note]
	lane      *lane.Lane
	metrics   *metrics.Metrics
	tracer    *tracing.Tracer
	troubles  *trouble.Book
	gossip    *gossipWatch
	upgrades  *upgradeWatch
	l1        *l1Access
	l1Watch   *l1Watch

	external  []sequence.ChainID // whose messages are executed
	followers []*external.Follower

	rotation rotation.Rotation
	comet    *cometbft.Rotation // the rotation, nil if the operator is alone
	registry *stake.Watch       // nil if the operator is alone
	funds    *stake.FundsWatch  // likewise
	peers    *peersWatch        // nil without a peers file
	operator common.Address     // of this operator's key, zero if there is none
	settings protocol.Settings  // that it announces

	rpcConfig rpc.Config
	credit    *credit.Book
	servers   servers
	page      *statuspage.Page // nil: there is none
	pageURL   string

	gateway       *gateway.Gateway // nil until Serve
	publicClients map[sequence.ChainID]*gateway.Client

	feed      *stream.Feed
	streamURL string

	// closers are what Close closes, the last first.
	closers []func() error

	sealed     chan sequence.Slot // a slot after which the bundle pool has to be saved
	background sync.WaitGroup     // what runs until stop
	sequencers sync.Map           // by chain, the setSequencer of its newest driver
	ahead      *ahead
	builders   blockBuilders
	throttles  *throttle.Receiver // nil at a follower, and if the operator is alone
	running    context.Context
	stop       context.CancelFunc
}

var _ sequencerParts = (*shared)(nil)

// newShared opens the parts of the shared sequencer. It waits for engines that have to be
// dialed.
func (s *Service) newShared(ctx context.Context) (sequencerParts, error) {
	cfg := &s.cfg.SharedSequencer
	steady := steadyclock.New()
	sh := &shared{
		log: s.log, cfg: cfg, version: s.opts.Version, clock: steady, metrics: metrics.New(cfg.Chains), troubles: trouble.NewBook(steady.Now),
		l1: s.l1, sealed: make(chan sequence.Slot, 1), ahead: newAhead(), credit: credit.NewBook(steady.Now),
	}
	sh.servers.ports = s.servers.ports
	sh.loadClock()
	sh.running, sh.stop = context.WithCancel(context.Background())
	sh.fatal = sh.keepReason(s.requestStop)
	if err := sh.open(ctx, s.cfg, &s.opts); err != nil {
		return nil, errors.Join(err, sh.Close())
	}
	return sh, nil
}

// open makes the parts, each before those that use it.
func (sh *shared) open(ctx context.Context, cfg *config.Config, opts *Options) error {
	engines, err := sh.connectEngines(ctx, cfg, opts.Engines)
	if err != nil {
		return err
	}
	sh.engines = engines
	if err := sh.dialPublicClients(); err != nil {
		return err
	}
	shortest := shortestBlockTime(cfg)
	sh.gossip = newGossipWatch(cfg, sh.log)
	sh.l1Watch = newL1Watch(cfg, sh.l1.poll, sh.troubles, sh.log)
	sh.upgrades = newUpgradeWatch(cfg, sh.l1.rpc.URL, sh.troubles, sh.log)
	if err := sh.openRecords(); err != nil {
		return err
	}
	if err := sh.openMessages(cfg); err != nil {
		return err
	}
	if err := sh.openPool(engines); err != nil {
		return err
	}
	if sh.tracer, err = sh.openTracer(ctx); err != nil {
		return err
	}
	sh.closers = append(sh.closers, func() error { return sh.tracer.Close(context.Background()) }) // if Stop is not called
	if sh.settings, err = cfg.Settings(sh.clock.Now()); err != nil {
		return err
	}
	sh.metrics.SetProtocol(protocol.V1, uint64(sh.cfg.Subblocks))
	sh.rpcConfig = rpc.DefaultConfig()
	sh.rpcConfig.SlotSeconds, sh.rpcConfig.Lane = shortest, sharingLane{sh.lane, sh}
	sh.rpcConfig.Protocol = sh.protocolStatus
	sh.rpcConfig.Credit = sh.credit
	sh.rpcConfig.Now = sh.clock.Now
	sh.rpcConfig.Intake = intake.NewBundles(sh.credit, sh.clock.Now)
	sh.rpcConfig.Chains, sh.rpcConfig.Rate, sh.rpcConfig.Burst = sh.cfg.Chains, sh.cfg.RPCRate, int(rpcBurst*sh.cfg.RPCRate)
	if sh.cfg.Status.ListenAddr != "" {
		sh.makePage(shortest)
	}
	if err := sh.makeCore(cfg, opts, engines); err != nil {
		return err
	}
	sh.watch(opts, time.Duration(shortest)*time.Second)
	return sh.openThrottling(ctx, cfg)
}

// shortestBlockTime is the one of the sequenced chains, in seconds. Slots are as long.
func shortestBlockTime(cfg *config.Config) (shortest uint64) {
	for _, id := range cfg.SharedSequencer.Chains {
		if t := cfg.Nodes[id.ID()].Rollup.BlockTime; shortest == 0 || t < shortest {
			shortest = t
		}
	}
	return shortest
}

// openRecords opens the ledger, and the record of what L1 has contradicted.
func (sh *shared) openRecords() (err error) {
	c := sh.cfg
	if sh.ledger, err = openLedger(filepath.Join(c.DataDir, "ledger"), sh.log, ledger.WithMetrics(sh.metrics, sh.clock.Now)); err != nil {
		return err
	}
	sh.closers = append(sh.closers, sh.ledger.Close)
	if err := sh.checkSolo(); err != nil {
		return err
	}
	sh.journal, err = contradiction.Open(c.DataDir, sh.ledger.Slots, sh.clock.Now)
	return err
}

// openPool makes the bundle pool with the bundles that it had before, and the feed that reports on them.
func (sh *shared) openPool(engines map[sequence.ChainID]engine.Engine) (err error) {
	sh.feed = stream.New(stream.DefaultConfig(), sh.metrics, sh.log)
	sh.closers = append(sh.closers, func() error { sh.feed.Close(); return nil }) // if Stop is not called
	limits := poolLimits(sh.cfg)
	limits.Metrics, limits.Watcher = sh.metrics, sh.feed
	known := newKnown(engines, sh.clock.Now, sh.log)
	limits.Pooled = sh.pooled(newKnown(engines, sh.clock.Now, sh.log)) // a slow public RPC does not pause the others
	limits.Known, limits.Storage, limits.Signed = known.ask, known.storage, sh.signed
	limits.Arrived = sh.ahead.arrived
	limits.Credit = sh.credit
	if sh.cfg.Arrivals != "" {
		record, err := sh.recordArrivals(sh.cfg.Arrivals)
		if err != nil {
			return err
		}
		limits.Arrived = func(bundle common.Hash) {
			record(bundle)
			sh.ahead.arrived(bundle)
		}
	}
	if sh.cfg.Rotation != config.Solo {
		limits.Set = sh.cfg.Agreement.Operators.ID()
	}
	sh.pool = bundlepool.New(limits, sh.log)
	if err := sh.openLane(limits.Known); err != nil {
		return err
	}
	sh.feed.Watch(sh.lane)
	sh.poolFile = filepath.Join(sh.cfg.DataDir, "bundles")
	return sh.pool.Load(sh.poolFile)
}

// makeRelayers makes what signs relay steps, of plain bundles and of encrypted ones; nil if they are to fail.
func (sh *shared) makeRelayers() (plain, encrypted builder.Relayer, err error) {
	if sh.cfg.Relayer() == nil || sh.cfg.Relays.Mode == relay.Off {
		return nil, nil, nil
	}
	if plain, err = relay.NewWith(sh.cfg.Relayer(), relay.Config{Gas: sh.cfg.RelayGas}); err != nil {
		return nil, nil, err
	}
	sh.log.Info("Relaying messages", "relayer", plain.Address(), "policy", sh.cfg.Relays.Mode)
	encrypted, err = relay.NewWith(sh.cfg.Relayer(), relay.Config{Gas: envelope.RelayGas})
	return plain, encrypted, err
}

// makeCore makes the sequencer of the other parts.
func (sh *shared) makeCore(cfg *config.Config, opts *Options, engines map[sequence.ChainID]engine.Engine) error {
	c := sh.cfg
	relayer, laneRelayer, err := sh.makeRelayers()
	if err != nil {
		return err
	}
	refunds, err := refund.Parse(c.Refunds)
	if err != nil {
		return err
	}
	set, err := dependencySet(cfg.Nodes, c.Chains)
	if err != nil {
		return err
	}
	relays := c.Relays
	if c.Agreement.Follower { // it never leads, so no message waits for it
		relays = relay.DefaultPolicy()
	}
	configs := map[sequence.ChainID]chains.Config{}
	for _, id := range c.Chains {
		configs[id] = chains.Config{Engine: engines[id], Rollup: &cfg.Nodes[id.ID()].Rollup, AgreedOnly: c.Rotation != config.Solo, Contradictions: sh.journal, MaxBatchDelay: c.MaxBatchDelay}
	}
	times := sequencer.DefaultConfig()
	times.FillLead, times.SealLead, times.Grace, times.Subblocks = c.FillLead, c.SealLead, c.ChainGrace, c.Subblocks
	times.Order, times.BundleOrder, times.BundleShare, times.Followers = c.Order, c.BundleOrder, c.BundleShare, c.TakesFollowers()
	listener := listeners{sh.feed, sh.metrics.Intents(sh.pool.Get)}
	watching := &observer{to: []slots.Observer{sh.metrics, sh.tracer}, sealed: sh.sealed}
	if sh.page != nil {
		watching.to, listener = append(watching.to, sh.page), append(listener, sh.page)
	}
	sh.core, err = sequencer.New(times, sequencer.Deps{
		Log: sh.log, Clock: sh.clock, Chains: configs, Executor: sh.executor, Dependencies: sh.executor, History: sh.history, Ledger: sh.ledger,
		Bundles: sh.pool, Relayer: relayer, Relays: relays, Refunds: refunds, Tamper: opts.Tamper,
		RelayDir: filepath.Join(c.DataDir, "relays"), MessageExpiry: set.MessageExpiryWindow(),
		Lane: sh.lane, LaneRelayer: laneRelayer, Credit: sh.credit,
		SaveBundles: sh.saveBundles, EndHeight: sh.endHeight, Troubles: sh.troubles, L1: sh.l1.name,
		Fatal:    sh.fatal,
		Observer: watching, Listener: listener, Balances: c.Streams.ListenAddr != "",
		Metrics: sh.metrics,
	})
	if err != nil {
		return err
	}
	sh.executor.SetAtRisk(sh.core.AtRisk)
	sh.rpcConfig.Refunds = sh.core.Refunds()
	var machine rotation.Machine = sh.core
	if opts.Machine != nil {
		machine = intercepted{opts.Machine(machine), rotation.Adapt(machine)}
	}
	var encrypted cometbft.Lane = sh.lane
	if opts.Lane != nil {
		encrypted = opts.Lane(encrypted)
	}
	if sh.cfg.Rotation != config.Solo {
		sh.registry = sh.newRegistryWatch(cfg)
		sh.funds = sh.newFundsWatch(cfg)
	}
	sh.rotation, err = sh.makeRotation(machine, encrypted, opts.Consensus)
	return err
}

// poolLimits are those of the bundle pool.
func poolLimits(c *config.SharedSequencer) bundlepool.Config {
	limits := bundlepool.DefaultConfig(c.Chains...)
	limits.MaxItems, limits.MaxBundleBytes = c.Bundles.MaxItems, c.Bundles.MaxBytes
	limits.MaxBundles, limits.MaxPerSender = c.Bundles.MaxPending, c.Bundles.MaxPerSender
	limits.Followers = c.TakesFollowers()
	return limits
}

// rpcBurst is the number of seconds whose requests an address may send at once.
const rpcBurst = 4

// hostOf returns the host and port of a URL. Its path and credentials must not be public. Empty if it has no host.
func hostOf(address string) string {
	u, err := url.Parse(address)
	if err != nil {
		return ""
	}
	return u.Host
}

// dependencySet returns the dependency set of the chains. config has checked that all have the same.
// Before interop is scheduled no message is valid, and the content of the set does not matter.
func dependencySet(nodes map[eth.ChainID]*opnodeconfig.Config, chains []sequence.ChainID) (depset.DependencySet, error) {
	deps := map[eth.ChainID]*depset.StaticConfigDependency{}
	for _, id := range chains {
		if n := nodes[id.ID()]; n.Rollup.LagoonTime != nil {
			return n.DependencySet, nil
		}
		deps[id.ID()] = &depset.StaticConfigDependency{}
	}
	return depset.NewStaticConfigDependencySet(deps)
}

// ethereumSlot is the length of L1's slots in seconds, unless a chain's node has another one configured.
const ethereumSlot = 12

func l1Slot(n *opnodeconfig.Config) uint64 {
	if b, ok := n.Beacon.(*opnodeconfig.L1BeaconEndpointConfig); ok && b.BeaconSlotDurationOverride != 0 {
		return b.BeaconSlotDurationOverride
	}
	return ethereumSlot
}

// replaceableFor is how long after its timestamp a block may still be replaced, in seconds: the longest of
// the chains' sequencing windows. A message is needed for that long on all of them.
func replaceableFor(nodes map[eth.ChainID]*opnodeconfig.Config, chains []sequence.ChainID) uint64 {
	longest := uint64(0)
	for _, id := range chains {
		n := nodes[id.ID()]
		longest = max(longest, n.Rollup.SeqWindowSize*l1Slot(n))
	}
	return longest
}

// observer passes on what happened, and has the bundle pool saved and cleaned after each slot.
type observer struct {
	to     []slots.Observer
	sealed chan sequence.Slot
}

func (o *observer) SlotFailed(slot sequence.Slot, err error) {
	for _, to := range o.to {
		to.SlotFailed(slot, err)
	}
}

func (o *observer) SlotSealed(r slots.Report) {
	for _, to := range o.to {
		to.SlotSealed(r)
	}
	select {
	case o.sealed <- r.Slot:
	default: // another slot waits already, and the next save covers this one too
	}
}

func (sh *shared) Metrics() prometheus.Gatherer { return sh.metrics }

func (sh *shared) Start(ctx context.Context) error {
	sh.background.Go(sh.cleanPool)
	sh.background.Go(sh.prove)
	sh.background.Go(func() { sh.watchSigners(sh.gossip.cfg) })
	sh.background.Go(sh.watchClock)
	sh.background.Go(func() { sh.gossip.run(sh.running, sh.l1.rpc.Client()) })
	sh.background.Go(func() { sh.l1Watch.run(sh.running, sh.l1, sh.core.Status) })
	sh.background.Go(func() { sh.upgrades.run(sh.running) })
	sh.background.Go(func() { sh.ahead.run(sh.running, sh.pool) })
	for _, f := range sh.followers {
		sh.background.Go(func() { f.Run(sh.running) })
	}
	if sh.registry != nil {
		sh.background.Go(func() { sh.watchRegistry(sh.running) })
	}
	if sh.peers != nil {
		sh.background.Go(func() { sh.peers.run(sh.running, sh.clock) })
	}
	if sh.comet == nil {
		sh.background.Go(sh.keepReserve)
	}
	sh.startThrottling()
	sh.watchBalances()
	return sh.core.Start(ctx, sh.rotation)
}

// cleanPool saves the bundle pool and drops outdated bundles and blocks after each slot.
func (sh *shared) cleanPool() {
	for {
		select {
		case slot := <-sh.sealed:
			sh.savePool()
			sh.pool.Weed(slot)
			if err := pruneDeparted(sh.running, sh.ledger, sh.cfg.Chains, slot); err != nil && sh.running.Err() == nil {
				sh.log.Warn("Ledger could not be pruned", "err", err)
			}
		case <-sh.running.Done():
			return
		}
	}
}

func (sh *shared) saveBundles() error {
	return sh.troubles.Written("bundles", sh.pool.Save(sh.poolFile))
}

func (sh *shared) savePool() {
	if err := sh.saveBundles(); err != nil {
		sh.metrics.BundlesNotSaved()
		sh.log.Error("Bundles would be lost by a restart", "err", err)
	}
}

func (sh *shared) Serve(context.Context) (string, error) {
	if sh.comet != nil {
		sh.rpcConfig.GossipTime, sh.rpcConfig.Registry = gossipTime, sh.registryStatus
		sh.rpcConfig.Certificates = &rpc.Certificates{Certifier: sh.comet, Ledger: sh.ledger, HeightOf: heightOf, Engines: sh.engines}
	}
	agreed := &agreement{sh: sh, nextCut: func() time.Time { return sh.core.Due(nil) }, interval: sh.subblockInterval, now: sh.clock.Now}
	sh.callTrees = sh.readCallTrees()
	sh.rpcConfig.Tips, sh.rpcConfig.Execution = sh.core.Tips, sh.callTrees.Execution
	api, err := rpc.NewAPI(sh.rpcConfig, sh.sendersPool(), simulator{sh.core}, statusSource{sh}, agreed, sh.feed)
	if err != nil {
		return "", err
	}
	server := sh.servers.handler(sh.version, oprpc.WithLogger(sh.log), oprpc.WithWebsocketEnabled(),
		oprpc.WithMiddleware(rpc.TooManyRequests), oprpc.WithMiddleware(api.LargeRequests),
		oprpc.WithHealthzHandler(http.HandlerFunc(sh.serveHealthz)),
		oprpc.WithRPCRecorder(sh.metrics.Server("sharedseq", publicMethods...)), oprpc.WithHTTPRecorder(sh.metrics.HTTP()))
	server.AddHandler("/readyz", http.HandlerFunc(sh.serveReadyz))
	server.AddHandler("/readyz/{chain}", http.HandlerFunc(sh.serveReadyz))
	for _, a := range append(api.Register(), ingressAPIs(countedJudge{sh.executor, sh.metrics.Ingress})...) {
		if err := server.AddAPI(a); err != nil {
			return "", err
		}
	}
	if err := sh.serveGateway(server, api); err != nil {
		return "", fmt.Errorf("gateway: %w", err)
	}
	if err := sh.serveWallets(server, api); err != nil {
		return "", fmt.Errorf("RPC for wallets: %w", err)
	}
	server.SetBatchLimits(node.DefaultConfig.BatchRequestLimit, node.DefaultConfig.BatchResponseMaxSize)
	addr, err := sh.servers.serve(sh.cfg.RPC, server)
	if err != nil {
		return "", err
	}
	if err := sh.serveAdmin(); err != nil {
		return "", fmt.Errorf("admin RPC: %w", err)
	}
	if err := sh.servePage(); err != nil {
		return "", fmt.Errorf("status page: %w", err)
	}
	if err := sh.serveStreams(); err != nil {
		return "", fmt.Errorf("Subblocks streams: %w", err) //nolint:revive,staticcheck // a name
	}
	return "http://" + addr, nil
}

func (sh *shared) Stop(ctx context.Context) error {
	sh.feed.Close() // ends the subscriptions
	if sh.gateway != nil {
		sh.gateway.Stop()
	}
	sh.servers.stop(ctx)
	errs := []error{sh.stopPage(ctx), sh.core.Stop(ctx)}
	sh.stop()
	sh.background.Wait()
	sh.savePool()
	errs = append(errs, sh.tracer.Close(ctx))
	return errors.Join(errs...)
}

func (sh *shared) Close() error {
	sh.metrics.Watch(nil)
	var errs []error
	for _, c := range slices.Backward(sh.closers) {
		errs = append(errs, c())
	}
	sh.closers = nil
	return errors.Join(errs...)
}

// simulator converts the errors of simulations to those of the RPC.
type simulator struct{ core *sequencer.Sequencer }

func (s simulator) Simulate(ctx context.Context, b *sequence.Bundle) (*bundlepool.BundleResult, error) {
	return simulated(s.core.Simulate(ctx, b))
}

func (s simulator) Query(ctx context.Context, q synccall.Query) (*synccall.Answer, error) {
	return simulated(s.core.Query(ctx, q))
}

func simulated[T any](r *T, err error) (*T, error) {
	if errors.Is(err, dryrun.ErrNoSlot) || errors.Is(err, engine.ErrUnavailable) {
		return nil, fmt.Errorf("%w: %w", rpc.ErrUnavailable, err)
	}
	return r, err
}

// statusSource collects the answer of sharedseq_status.
type statusSource struct{ sh *shared }

func (s statusSource) Status(context.Context) (*rpc.Status, error) {
	bundles := s.sh.pool.Stats()
	out := &rpc.Status{
		Slot:           hexutil.Uint64(s.sh.pool.Slot()),
		Leader:         s.sh.leads(),
		PendingBundles: hexutil.Uint64(bundles.Pending),
		Bundles: rpc.BundleCounts{
			Pending: hexutil.Uint64(bundles.Pending), PendingBytes: hexutil.Uint64(bundles.PendingBytes), Executed: hexutil.Uint64(bundles.Executed),
			Undone: hexutil.Uint64(bundles.Undone), Ended: hexutil.Uint64(bundles.Finished),
		},
		Failsafe:  s.sh.executor.Failsafe(),
		Agreement: s.sh.agreementStatus(),
		Ordering:  s.sh.ordering(),
	}
	for _, t := range s.sh.troubles.Now() {
		out.Troubles = append(out.Troubles, rpc.Trouble{
			Kind: string(t.Kind), What: t.What, Reason: t.Reason, Since: hexutil.Uint64(t.Since.Unix()), Times: hexutil.Uint64(t.Times),
		})
	}
	for _, c := range s.sh.core.Status() {
		st := rpc.ChainStatus{
			ChainID: hexutil.Uint64(c.Chain), Ready: c.Reason.Ready(), Reason: c.Reason.String(),
			Head: rpc.Block{Hash: c.Head.Hash, Number: hexutil.Uint64(c.Head.Number), Timestamp: hexutil.Uint64(c.Head.Time)},
		}
		if _, time, ok := s.sh.ledger.Head(c.Chain); ok {
			st.LastSlot = hexutil.Uint64(time)
		}
		if wrong := s.sh.gossip.of(c.Chain); wrong != "" {
			st.Warnings = append(st.Warnings, wrong)
		}
		if c.Overdue != "" {
			st.Warnings = append(st.Warnings, c.Overdue)
		}
		if recent, ok := s.sh.journal.Recent(c.Chain); ok {
			st.Warnings = append(st.Warnings, recent.String())
		}
		out.Chains = append(out.Chains, st)
	}
	return out, nil
}
