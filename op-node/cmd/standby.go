package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ethereum/go-ethereum/log"

	"github.com/ethereum-optimism/optimism/op-service/cliapp"
	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/handover"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/upgrades"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/listen"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/service"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
)

// errTakenOver ends a process that has stood by. main then runs the program again, which joins the set.
var errTakenOver = errors.New("this node has taken the chains over")

// askTime bounds a look at the clients and the peers.
const askTime = 3 * time.Second

// standby is op-node before its set has taken the chains over. Package handover explains the steps.
type standby struct {
	cliapp.Lifecycle // a replica, or the first operator

	log      log.Logger
	set      config.SharedSequencer // the settings with which it will join
	past     handover.Past
	dir      handover.Dir
	identity handover.Identity
	clients  handover.Clients
	greeting handover.Greeting // what never changes
	exit     context.CancelCauseFunc

	ports    []*listen.Server
	end      context.CancelFunc
	running  sync.WaitGroup
	awaited  atomic.Pointer[error] // why it has not joined
	decision handover.Standby
}

func (s *standby) node() handover.Node {
	a := &s.set.Agreement
	return handover.Node{
		Dir: s.dir, Past: s.past, Set: a.Operators, First: a.TakeOverFrom, Follower: a.Follower,
		Caller: s.identity, Peers: a.AllPeers, Timeout: askTime,
	}
}

// newNode makes the service of a configuration, or what stands by for it.
func newNode(l log.Logger, cfg *config.Config, opts service.Options, exit context.CancelCauseFunc) (cliapp.Lifecycle, error) {
	set := cfg.SharedSequencer
	if set.Agreement.TakeOverFrom == "" {
		return service.New(l, cfg, opts)
	}
	dir := handover.Dir(set.DataDir)
	past, err := dir.Past(set.Agreement.Operators.ID())
	if err != nil {
		return nil, fmt.Errorf("--%s: %w", flags.TakeOverFrom.Name, err)
	}
	if past == handover.Joined {
		return service.New(l, cfg, opts)
	}
	s := &standby{log: l, set: set, past: past, dir: dir, clients: handover.Clients{}, exit: exit, end: func() {}}
	for id, e := range set.Engines {
		s.clients[id] = upgrades.Endpoint{URL: e.URL, JWT: (*[32]byte)(&e.JWT)}
	}
	if err := s.introduce(cfg, opts.Version); err != nil {
		return nil, err
	}
	sequences := s.node().Sequences()
	if sequences {
		if opts.Permit, err = handover.NewPermit(s.node(), s.greeting.Operator); err != nil {
			return nil, fmt.Errorf("--%s: %w", flags.TakeOverFrom.Name, err)
		}
	}
	s.Lifecycle, err = service.New(l, beforeSet(cfg, sequences), opts)
	return s, err
}

// beforeSet changes a configuration into that of a solo operator, or of a replica.
func beforeSet(cfg *config.Config, first bool) *config.Config {
	s := &cfg.SharedSequencer
	s.Rotation = config.Solo
	s.Agreement = config.DefaultSharedSequencer().Agreement
	s.Enabled = first
	for _, id := range s.Chains {
		cfg.Nodes[id.ID()].Driver.SequencerEnabled = first
	}
	return cfg
}

// introduce opens the keys, so that a wrong password shows now and not at the switch.
func (s *standby) introduce(cfg *config.Config, release string) error {
	a, dir := &s.set.Agreement, config.ConsensusDir(s.set.DataDir)
	keys, err := cometbft.ReadKeys(dir)
	if err != nil {
		return fmt.Errorf("%w: expected those of op-shared-sequencer init, or of keys make", err)
	}
	if err := cometbft.CheckKeys(dir, a.Password); err != nil {
		return err
	}
	if s.identity, err = handover.ReadIdentity(dir); err != nil {
		return err
	}
	settings, err := cfg.Settings(time.Now())
	if err != nil {
		return err
	}
	s.greeting.Set = a.Operators.ID()
	s.greeting.Announcement = protocol.Announcement{Newest: protocol.Highest(), Program: release, Settings: settings}.Encode()
	if key := a.Operator(); key != nil {
		s.greeting.Operator = key.Address()
		s.greeting.ConsensusKey = keys.ConsensusKey
	}
	return nil
}

func (s *standby) Start(ctx context.Context) error {
	awaited := s.join(ctx)
	if awaited == nil { // as the first operator does after its restart, while the set waits for its turns
		return nil
	}
	s.awaited.Store(&awaited)
	var running context.Context
	running, s.end = context.WithCancel(context.WithoutCancel(ctx))
	if err := s.holdPorts(); err != nil {
		return err
	}
	consensus, err := net.Listen("tcp", s.set.Agreement.Listen)
	if err != nil {
		return fmt.Errorf("--%s: %w", flags.ConsensusListen.Name, err)
	}
	s.running.Go(func() { s.identity.Serve(running, consensus, s.greet) })
	if err := s.Lifecycle.Start(ctx); err != nil {
		return err
	}
	s.log.Info("Standing by until the set takes the chains over", "first", s.node().Sequences())
	s.running.Go(func() { s.watch(running) })
	return nil
}

// holdPorts opens those that a replica does not use, so that they are free at the switch.
func (s *standby) holdPorts() error {
	if s.node().Sequences() {
		return nil
	}
	admin := config.RPC{ListenAddr: s.set.Admin.ListenAddr, ListenPort: s.set.Admin.ListenPort}
	for _, at := range []config.RPC{s.set.RPC, admin, s.set.Batcher, s.set.Status, s.set.Streams} {
		if at.ListenAddr == "" {
			continue
		}
		server, err := listen.Ports{}.Serve(at.ListenAddr, at.ListenPort, listen.Private, http.HandlerFunc(s.explain))
		if err != nil {
			return fmt.Errorf("opening a port that this node needs in the set: %w", err)
		}
		s.ports = append(s.ports, server)
	}
	return nil
}

// explain answers every request. The cause may name a client's address, so only this machine gets it.
func (s *standby) explain(w http.ResponseWriter, r *http.Request) {
	text := "this node stands by for its set"
	if host, _, _ := net.SplitHostPort(r.RemoteAddr); net.ParseIP(host).IsLoopback() {
		text += ": " + (*s.awaited.Load()).Error()
	}
	code := http.StatusServiceUnavailable
	if r.URL.Path == "/healthz" { // a restart would mend nothing
		code = http.StatusOK
	}
	http.Error(w, text, code)
}

func (s *standby) greet(ctx context.Context, q handover.Question) handover.Greeting {
	peers, err := s.set.Agreement.Admitted()
	if err != nil {
		return handover.Greeting{Problem: "its list of peers cannot be read"}
	}
	isCaller := func(entry string) bool {
		_, peer := cometbft.CutRole(entry)
		return strings.HasPrefix(peer, q.Caller)
	}
	if q.Caller != s.identity.NodeID() && !slices.ContainsFunc(peers, isCaller) {
		return handover.Greeting{Problem: fmt.Sprintf("node %s is not among its peers", q.Caller)}
	}
	g := s.greeting
	if g.Heads, err = s.clients.Heads(ctx); err == nil {
		g, err = s.decision.Answer(s.node(), q, g)
	}
	if err != nil {
		s.log.Warn("A peer's check of this node has failed", "err", err)
		return handover.Greeting{Problem: "one of its clients, or its disk, has failed"}
	}
	return g
}

// watch tries to join until it may, and keeps the reason why it may not.
func (s *standby) watch(ctx context.Context) {
	for clock.SystemClock.SleepCtx(ctx, handover.PollInterval) == nil {
		err := s.join(ctx)
		switch {
		case err == nil:
			return
		case errors.Is(err, handover.ErrNoHandover):
			continue
		}
		if before := *s.awaited.Swap(&err); before.Error() != err.Error() {
			s.log.Warn("This node cannot join the set yet", "reason", err)
		}
		if errors.Is(err, handover.ErrNoPeerJoined) {
			_ = clock.SystemClock.SleepCtx(ctx, handover.AskInterval)
		}
	}
}

// join ends the process, so that the next one is a part of the set. Otherwise it says what the node waits for.
func (s *standby) join(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, askTime)
	defer cancel()
	if err := s.decision.Join(ctx, s.node(), s.clients); err != nil {
		return err
	}
	s.log.Info("The chains have reached the first operator's last blocks: joining the set")
	s.exit(errTakenOver)
	return nil
}

func (s *standby) Stop(ctx context.Context) error {
	s.end()
	s.running.Wait()
	err := s.Lifecycle.Stop(ctx)
	for _, server := range s.ports {
		server.Stop(ctx)
	}
	h := s.decision.Joins()
	if h == nil {
		return err
	}
	if err != nil { // the process ends all the same
		s.log.Warn("The node has not stopped cleanly", "err", err)
	}
	if err := s.dir.Begin(h); err != nil {
		return fmt.Errorf("joining the set: %w", err)
	}
	if ctx.Err() != nil { // the operator has interrupted it meanwhile
		return nil //nolint:nilerr // which is no failure
	}
	return errTakenOver
}
