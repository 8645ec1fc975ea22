// Package cometbft is the rotation of a set of operators that need not trust each other. CometBFT
// runs in this process and agrees on the subblocks, one at each height. The leader of a height signs
// and proposes a subblock, the others verify it, and it is committed when operators with more than
// two thirds of the power have voted for it.
//
//	rotation.go   opens the data of a node, runs it and stops it
//	app.go        CometBFT's application: proposal.go, then commit.go for what is agreed on
//	state.go      what follows from the agreed blocks: the set, the voters, their turns (turns.go)
//	pace.go       when heights and rounds begin and end
//	extension.go  what votes carry: the chains that operators can build on (ready.go), shares (lane.go)
//	certificates.go  the signatures in votes that make certificates; handovers.go: those that peers lack
//	amendments.go approvals of new parameters; announce.go: the versions and settings of peers
//	registry.go   entries of the registry on L1, and claims of seats; carried.go: what blocks have after their subblocks
//	gossip.go     bundles and changes between operators; presence.go: who is connected; direct.go: who needs no relays
//	followers.go  what the followers of chains' owners receive, and may send
//	quorum.go     who takes part, for the status; tally.go: who did what
//	audit.go      checks a ledger's agreement from its votes and their proofs (proof.go)
//	sweep.go      deletes what CometBFT's pruning leaves behind
//	serve.go      snapshots for peers, which fetch.go gets: slots (page.go) and CometBFT's state (checkpoint.go)
//	behind.go     notices that this node needs a snapshot
//	sightings.go  compares what nodes have seen leaders sign
//	records.go    what an operator must not lose, or else it could vote or sign twice
//	guard.go      stops signing if the keys have signed elsewhere, which blocks and peers (lastvotes.go) show
//
// This package executes nothing: the machine does. The state follows from agreed blocks alone. So a
// node that starts again repeats the heights after the last slot in its ledger, and has the same state
// as before.
package cometbft

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	cmtcfg "github.com/cometbft/cometbft/config"
	"github.com/cometbft/cometbft/consensus"
	"github.com/cometbft/cometbft/node"
	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/privval"
	"github.com/cometbft/cometbft/proxy"
	"github.com/cometbft/cometbft/types"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/internal/certify"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/keyfile"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft/internal/attest"
)

// Rotation has a machine commit what the set agrees on. All methods are safe for concurrent use.
type Rotation struct {
	cfg     Config
	comet   *cmtcfg.Config
	genesis *types.GenesisDoc
	nodeKey *p2p.NodeKey
	votes   *privval.FilePV
	app     *app
	gossip  *gossip
	stores  *stores
	// greeting says to peers which operator this node belongs to; nil for a follower.
	greeting []byte
	// snapshots answers peers that fetch one.
	snapshots *attest.Server

	turnCtx     context.Context
	stopTurns   context.CancelFunc
	stopCommits context.CancelFunc
	reported    sync.Once
	node        atomic.Pointer[node.Node]
	done        chan struct{} // closed when everything has ended

	mu      sync.Mutex
	started bool
}

var _ rotation.Rotation = (*Rotation)(nil)

// New opens the consensus data in cfg.Dir, at the height where the machine's ledger ends. Stop closes
// them, also if Start was never called.
func New(cfg Config, m rotation.Machine) (*Rotation, error) {
	cfg.setDefaults()
	if err := cfg.Check(); err != nil {
		return nil, err
	}
	r := &Rotation{cfg: cfg, comet: cfg.cometConfig(), done: make(chan struct{})}
	var err error
	if r.genesis, err = genesisDoc(cfg.Genesis, !cfg.NoReadiness); err != nil {
		return nil, err
	}
	if r.nodeKey, r.votes, err = loadKeys(cfg.Dir, Protection{cfg.Password, keyfile.Standard}); err != nil {
		return nil, err
	}
	s, err := ledgerState(cfg.Genesis, m.Agreed())
	if err != nil {
		return nil, err
	}
	r.app = r.newApp(m, s)
	if err := r.open(s); err != nil {
		return nil, errors.Join(err, r.close())
	}
	r.app.tallies.restore(r.stores, s.now)
	r.app.setChains(s.set)
	r.app.setOperators(s.set)
	r.app.followRegistry(s)
	if p := s.set.Params(); p.Agreed() {
		cfg.OnParams(p)
	}
	return r, nil
}

// ledgerState returns the state after the newest slot in the ledger, by the slot's agreement. Without
// one, it returns the state at genesis.
func ledgerState(g *operators.Genesis, agreed []byte) (*state, error) {
	if agreed == nil {
		return genesisState(g), nil
	}
	s, _, err := decodeAgreement(agreed)
	if err != nil {
		return nil, err
	}
	if s.set.ID() != g.ID() {
		return nil, fmt.Errorf("consensus: the ledger is of set %s, the genesis is of set %s", s.set.ID(), g.ID())
	}
	return s, nil
}

// newApp makes the app, except for what open opens.
func (r *Rotation) newApp(m rotation.Machine, s *state) *app {
	turnCtx, stopTurns := context.WithCancel(context.Background())
	commitCtx, stopCommits := context.WithCancel(context.Background())
	r.turnCtx, r.stopTurns, r.stopCommits = turnCtx, stopTurns, stopCommits
	a := &app{
		cfg: &r.cfg, comet: r.comet, machine: m, setID: r.cfg.Genesis.ID(), self: voter(r.votes.Key.Address), log: r.cfg.Log,
		fatal: r.fail, phase: r.phase, turnCtx: turnCtx, commitCtx: commitCtx, calls: callTimer{clock: r.cfg.Clock},
		state: s, changes: newChangePool(s.set), amendments: new(amendmentPool), announcements: r.announcements,
	}
	a.guard = newGuard(a, r.votes)
	a.durable.Store(s.height)
	a.rounds.clock = r.cfg.Clock
	a.rounds.progress()
	a.presence = newPresence(a.setID, r.cfg.Clock)
	// The leader that is gone may have been about to propose. The next one begins at once.
	a.presence.lost = func() { s := a.current(); a.mayLead(s, s.height+1) }
	return a
}

// open opens the files in the directory, and checks them. After an error, close closes what is open.
func (r *Rotation) open(s *state) (err error) {
	a := r.app
	a.peers = &peerList{self: r.nodeKey.ID()}
	if err := a.peers.set(r.cfg.Peers); err != nil {
		return err
	}
	if r.gossip, err = newGossip(&r.cfg, r.handle, r.welcome); err != nil {
		return err
	}
	a.consensusKey, a.broadcast = r.votes.Key.PrivKey.Bytes(), r.gossip.broadcast
	r.gossip.greeted = r.greeted
	r.gossip.toldVote = a.takeVote
	r.gossip.framed = func() bool { return a.current().nextVersion() >= protocol.V2 }
	r.gossip.announcement = func() []byte { return r.announcement().Encode() }
	r.gossip.repeated = a.amendments.messages
	r.gossip.direct = a.direct
	r.gossip.trusted = r.trusted
	r.gossip.throttled = r.takeThrottle
	r.gossip.greetedAgain, r.gossip.left = a.presence.greetedAgain, a.presence.left
	if a.evidence, err = operators.NewEvidencePool(r.cfg.path(evidenceFile), a.setID, operators.EvidenceLimits{}); err != nil {
		return err
	}
	if r.stores, err = openStores(r.cfg.Dir, r.cfg.Clock); err != nil {
		return err
	}
	a.stores = r.stores
	a.certificates = certify.NewStore(sharedDB{r.stores.open["state"], r.stores}, r.cfg.KeepHeights)
	r.snapshots = attest.NewServer(a.setID, r.cfg.OperatorKey, r.answer, r.cfg.Clock, r.cfg.Log)
	if err := r.checkBlocks(s.height); err != nil {
		return err
	}
	if err := r.checkRecords(); err != nil {
		return err
	}
	if r.cfg.OperatorKey == nil {
		return nil
	}
	return r.openSigner(s)
}

// checkBlocks says whether the consensus directory has the blocks after the ledger's last height.
func (r *Rotation) checkBlocks(agreed uint64) error {
	height, base := uint64(r.stores.blocks.Height()), uint64(r.stores.blocks.Base())
	switch {
	case agreed > height:
		return fmt.Errorf("consensus: the ledger ends with height %d, the blocks in %s with %d: they were lost, or are of another node. "+
			"Restore them, or give this node the ledger that belongs to them", agreed, r.cfg.Dir, height)
	case base > agreed+1:
		return fmt.Errorf("consensus: the ledger ends with height %d, the blocks in %s begin with %d: "+
			"the ones between are needed. Restore the ledger that belongs to them, or run `op-shared-sequencer snapshot fetch`", agreed, r.cfg.Dir, base)
	}
	return nil
}

func (r *Rotation) openSigner(s *state) error {
	a, address := r.app, crypto.PubkeyToAddress(r.cfg.OperatorKey.PublicKey)
	signer, err := operators.OpenSigner(r.cfg.path(signerStateFile), r.cfg.OperatorKey, a.setID)
	if err != nil {
		return err
	}
	a.signer = signer
	digest := greetingDigest(a.setID, r.nodeKey.ID())
	signature, err := crypto.Sign(digest[:], r.cfg.OperatorKey)
	if err != nil {
		return fmt.Errorf("consensus: signing the greeting: %w", err)
	}
	r.greeting = append([]byte{kindGreeting}, signature...)
	r.gossip.greeting = r.greeting
	o, ok := s.set.Operator(address)
	_, founder := operators.NewSet(r.cfg.Genesis).Operator(address)
	a.member.Store(ok || founder || r.votes.LastSignState.Height > 0) // only who is in the set votes
	if ok && voterOf(o.ConsensusKey) != a.self {
		return fmt.Errorf("consensus: operator %s votes with %s in the set, and with %x here: the key in %s is another operator's, or not the one in the genesis",
			o.Name, o.ConsensusKey, r.votes.Key.PubKey.Bytes(), r.cfg.Dir)
	}
	// There are blocks or votes, and no sign state. They may come from another node, or from the time
	// before this one had an operator key. Or the sign state was lost, and the operator may have
	// signed up to this height.
	if highest := r.mayHaveSigned(); signer.Fresh() && highest > 1 {
		return signer.SkipTo(highest + 1)
	}
	return nil
}

// Start begins to take part in the agreement. The rotation ends with Stop, or with ctx. Later failures
// go to Config.Fatal.
func (r *Rotation) Start(ctx context.Context) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.started {
		return errors.New("rotation has been started or stopped before")
	}
	r.started = true
	stopAfter := context.AfterFunc(ctx, r.stopTurns)
	go func() {
		defer close(r.done)
		defer stopAfter()
		r.run()
		if err := r.close(); err != nil {
			r.cfg.Log.Error("Consensus data cannot be closed", "err", err)
		}
	}()
	return nil
}

// Stop ends the rotation. It cancels a call of the machine's Propose or Verify at once, and a call of
// Commit when ctx ends.
func (r *Rotation) Stop(ctx context.Context) error {
	r.mu.Lock()
	if !r.started {
		r.started = true
		defer close(r.done)
		defer r.mu.Unlock()
		return r.close()
	}
	r.mu.Unlock()
	r.stopTurns()
	select {
	case <-r.done:
		return nil
	case <-ctx.Done():
		r.stopCommits()
		return fmt.Errorf("the rotation does not end: %w", ctx.Err())
	}
}

// close closes what New opened.
func (r *Rotation) close() error {
	r.stopTurns()
	r.stopCommits()
	r.app.guard.close()
	var errs []error
	if r.app.signer != nil {
		errs = append(errs, r.app.signer.Close())
	}
	if r.stores != nil {
		errs = append(errs, r.stores.close())
	}
	return errors.Join(errs...)
}

// fail reports that the rotation cannot go on, once. After a stop it does nothing.
func (r *Rotation) fail(err error) {
	if r.turnCtx.Err() != nil {
		return
	}
	r.reported.Do(func() {
		r.cfg.Log.Error("Rotation has ended", "err", err)
		r.cfg.Fatal(err)
	})
}

// run runs the node until the rotation is stopped.
func (r *Rotation) run() {
	ctx := r.turnCtx
	n, err := r.newNode()
	if err != nil {
		r.fail(err)
		return
	}
	r.node.Store(n) // for phase
	if err = r.awaitGenesis(ctx); err == nil {
		err = n.Start()
	}
	if err != nil {
		r.node.Store(nil)
		r.fail(fmt.Errorf("start the consensus node: %w", err))
		_ = n.EventBus().Stop() // these two run since the node was made
		_ = n.ProxyApp().Stop()
		return
	}
	r.app.rounds.progress()
	var all sync.WaitGroup
	all.Go(func() { r.gossip.run(ctx) })
	all.Go(func() { r.snapshots.Run(ctx) })
	all.Go(func() { r.watchBehind(ctx) })
	all.Go(func() { r.watchdog(ctx, n) })
	all.Go(func() { r.gossip.greet(ctx) })
	all.Go(func() { r.readRounds(ctx) })
	all.Go(func() { r.keepSwept(ctx) })
	var dialers sync.WaitGroup
	dialers.Go(func() { r.dialAll(ctx, n.Switch()) })
	<-ctx.Done()
	if err := errors.Join(n.Stop(), n.ProxyApp().Stop()); err != nil {
		r.cfg.Log.Warn("Consensus node did not stop properly", "err", err)
	}
	dialers.Wait()
	all.Wait()
}

// awaitGenesis returns when the wall clock has passed the genesis time. CometBFT would sleep until then in one piece, and
// notice neither a stop nor that the clock was set.
func (r *Rotation) awaitGenesis(ctx context.Context) error {
	if time.Now().Before(r.genesis.GenesisTime) {
		r.cfg.Log.Warn("Waiting for the set's genesis time: check the clock if it has passed", "genesis", r.genesis.GenesisTime)
	}
	for ctx.Err() == nil && time.Now().Before(r.genesis.GenesisTime) {
		_ = r.cfg.Clock.SleepCtx(ctx, min(time.Until(r.genesis.GenesisTime), time.Second))
	}
	return ctx.Err()
}

// newNode makes the node. Meanwhile CometBFT repeats the heights after the ledger's last slot. A stop
// does not cancel this but waits for it, as for a commit: after an error some of CometBFT's goroutines
// would go on.
func (r *Rotation) newNode() (n *node.Node, err error) {
	defer func() { // CometBFT panics when its data do not fit ours
		if p := recover(); p != nil {
			n, err = nil, fmt.Errorf("consensus data in %s do not fit the ledger: %v", r.cfg.Dir, p)
			r.cfg.Log.Debug("Panic in the consensus node", "stack", string(debug.Stack()))
		}
	}()
	r.app.pace(r.app.current(), r.cfg.Clock.Now())
	n, err = node.NewNode(r.comet, extendedVoter{r.app.guard, !r.cfg.NoReadiness}, r.nodeKey,
		proxy.NewConnSyncLocalClientCreator(r.app),
		func() (*types.GenesisDoc, error) { return r.genesis, nil },
		r.stores.provide, node.DefaultMetricsProvider(r.comet.Instrumentation),
		&logger{to: r.cfg.Log, failed: func(reason string) { r.fail(fmt.Errorf("consensus has ended: %s", reason)) }, step: r.app.enterStep},
		node.CustomReactors(map[string]p2p.Reactor{gossipName: r.gossip, attest.ReactorName: r.snapshots}))
	if err != nil {
		return nil, fmt.Errorf("consensus data in %s: %w", r.cfg.Dir, err)
	}
	env, err := n.ConfigureRPC() // nothing else gives access to the consensus state
	if err != nil {
		return nil, fmt.Errorf("consensus data in %s: %w", r.cfg.Dir, err)
	}
	cs, ok := env.ConsensusState.(*consensus.State)
	if !ok {
		return nil, fmt.Errorf("the consensus library has a state of type %T: this program was built with a version of it that does not fit", env.ConsensusState)
	}
	if patched, ok := any(cs).(interface{ SetClock(func() time.Time) }); ok { // see cometbft-patches
		patched.SetClock(r.cfg.Clock.Now)
	}
	r.app.consensus.Store(cs)
	return n, nil
}

func (r *Rotation) phase() phase {
	switch n := r.node.Load(); {
	case n == nil:
		return replaying
	case n.ConsensusReactor().WaitSync():
		return syncing
	}
	return voting
}

// handle handles a message that a peer sent.
func (r *Rotation) handle(kind byte, data []byte) error {
	if kind == kindHandOver {
		return r.app.takeHandOver(data)
	}
	if kind == kindClaim {
		return r.app.takeClaim(data)
	}
	if kind == kindSighting {
		return r.app.takeSighting(data)
	}
	if kind != kindChange && kind != kindAmendment {
		take := [lastKind + 1]func([]byte) error{kindBundle: r.cfg.OnBundle, kindCancel: r.cfg.OnCancel, kindEnvelope: r.cfg.OnEnvelope, kindSubmission: r.cfg.OnSubmission}[kind]
		if take == nil {
			return fmt.Errorf("%w: bundles are not taken here", ErrNotNow)
		}
		return take(data)
	}
	c, err := operators.DecodeSignedChange(data)
	switch {
	case err != nil && kind == kindAmendment: // it may have the parameters of a later version
		return fmt.Errorf("%w: %w", ErrNotNow, err)
	case err != nil:
		return fmt.Errorf("%w: %w", ErrGarbage, err)
	case kindOf(c) != kind: // older programs would disconnect this node for passing it on
		return fmt.Errorf("%w: a change of the kind %s in a message of kind %d", ErrGarbage, c.Change.Kind, kind)
	}
	err = r.addChange(c)
	for _, faultless := range []error{operators.ErrDuplicate, operators.ErrEnded, operators.ErrExpiry, operators.ErrNotApplicable, operators.ErrLimit} {
		if errors.Is(err, faultless) {
			return fmt.Errorf("%w: %w", ErrNotNow, err)
		}
	}
	return err
}

// kindOf returns the kind of message that carries an approval.
func kindOf(c *operators.SignedChange) byte {
	if c.Change.Kind == operators.Amend {
		return kindAmendment
	}
	return kindChange
}

func (r *Rotation) addChange(c *operators.SignedChange) error {
	if c.Change.Kind == operators.Amend {
		return r.app.amendments.add(r.app.current().set, c)
	}
	return r.app.changes.add(c)
}

// welcome returns the messages for a peer that connects: it may have missed some.
func (r *Rotation) welcome() [][]byte {
	var msgs [][]byte
	if r.greeting != nil {
		msgs = append(msgs, r.greeting)
	}
	for _, c := range r.app.changes.all() {
		msgs = append(msgs, append([]byte{kindChange}, c...))
	}
	msgs = append(msgs, r.app.amendments.messages()...)
	msgs = append(msgs, r.app.handOvers()...)
	msgs = append(msgs, r.app.evidenceMessages()...)
	for _, e := range r.cfg.Lane.Waiting() {
		msgs = append(msgs, append([]byte{kindEnvelope}, e...))
	}
	if r.cfg.Bundles != nil {
		for _, b := range r.cfg.Bundles() {
			msgs = append(msgs, append([]byte{kindBundle}, b...))
		}
	}
	if r.cfg.Submissions != nil {
		for _, s := range r.cfg.Submissions() {
			msgs = append(msgs, append([]byte{kindSubmission}, s...))
		}
	}
	return msgs
}

// Broadcast sends a bundle to the other operators. They pass it on if it is valid.
func (r *Rotation) Broadcast(bundle []byte) error { return r.gossip.broadcast(kindBundle, bundle) }

// BroadcastSubmission is Broadcast from protocol version 2 on.
func (r *Rotation) BroadcastSubmission(submission []byte) error {
	return r.gossip.broadcast(kindSubmission, submission)
}

// BroadcastCancel sends a cancellation of a bundle to the other operators.
func (r *Rotation) BroadcastCancel(cancel []byte) error {
	return r.gossip.broadcast(kindCancel, cancel)
}

// SubmitChange sends an operator's approval of a change to all operators. They agree on it in one of
// the next subblocks; Operators then shows it. Protocol shows approvals of amendments. Errors: those of operators.Set, and ErrKnown.
func (r *Rotation) SubmitChange(c *operators.SignedChange) error {
	if err := r.addChange(c); err != nil {
		return err
	}
	return r.gossip.broadcast(kindOf(c), c.Encode())
}

// AddPeer connects to a node, given as nodeID@host:port, and lets it connect. This is lost when the
// process ends, so the configuration should name the node, too.
func (r *Rotation) AddPeer(peer string) error {
	return r.app.peers.add(peer)
}

// Operators returns the set after the newest agreed subblock.
func (r *Rotation) Operators() *operators.Set { return r.app.current().set.Clone() }

// Height returns the newest height that was agreed on.
func (r *Rotation) Height() uint64 { return r.app.current().height }

// Evidence returns the evidence against operators that signed or voted twice.
func (r *Rotation) Evidence() operators.EvidenceList { return r.app.evidence.List() }

// Schedule implements rotation.Rotation. It leaves out operators whose turns are shortened, or whose
// process is gone.
func (r *Rotation) Schedule(n int) []rotation.Turn {
	s := r.app.current()
	turns := make([]rotation.Turn, 0, max(0, n))
	for i := range n {
		h := s.height + 1 + uint64(i)
		v := r.app.nextLeader(s, h)
		turns = append(turns, rotation.Turn{Height: h, Leader: s.operator(v)})
	}
	return turns
}
