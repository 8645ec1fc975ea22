package service

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/forecast"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/stake"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/messages/depsets"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/lineup"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// agreement is the rotation, and what a set needs around it. It implements rpc.Agreement.
type agreement struct {
	*env
	sets     depsets.Sets
	rotation rotation.Rotation
	comet    *cometbft.Rotation // the rotation, nil if the operator is alone
	registry *stake.Watch       // likewise
	funds    *stake.FundsWatch  // likewise
	peers    *peersWatch        // nil without a peers file
	operator common.Address     // of this operator's key, zero if there is none
	// nextCut is when the next subblock is proposed; later ones follow at this interval.
	nextCut  func() time.Time
	interval func() time.Duration
	now      func() time.Time
}

// join makes the rotation of a set. wire adds the other parts to its configuration.
func (a *agreement) join(m rotation.Machine, wire func(*cometbft.Config)) error {
	set := &a.cfg.Agreement
	peers, err := set.Admitted()
	if err != nil {
		return err
	}
	a.registry, a.funds = a.newRegistryWatch(), a.newFundsWatch()
	cfg := cometbft.Config{
		Dir: config.ConsensusDir(a.cfg.DataDir), Genesis: set.Operators, OperatorKey: set.OperatorKey, Operator: set.RemoteOperator, Password: set.Password,
		Listen: set.Listen, Peers: peers, Registry: a.registry, Program: a.version, OnBehind: a.troubles.FellBehind, OnHeld: a.troubles.Held,
		Fatal: a.fatal, Clock: a.clock, Log: a.log, Metrics: a.metrics.Rotation(), Timeouts: cometbft.Timeouts{Propose: set.TimeoutPropose, Vote: set.TimeoutVote},
	}
	wire(&cfg)
	r, err := cometbft.New(cfg, m)
	if err != nil {
		return err
	}
	a.rotation, a.comet = r, r
	if set.PeersFile != "" {
		a.peers = &peersWatch{log: a.log, read: set.Admitted, apply: r.SetPeers, inForce: peers, lastRead: peers}
	}
	if set.Follower {
		a.log.Info("This node is a chain owner's follower: each operator has to list it", "peer", cometbft.FollowerPrefix+r.Status().NodeID)
		return nil
	}
	if set.Operator() == nil {
		a.log.Info("Without an operator key this node verifies subblocks and never leads")
		return nil
	}
	a.operator = set.Operator().Address()
	if _, ok := r.Operators().Operator(a.operator); !ok && r.Status().Removed {
		a.log.Warn("This operator was removed from the set: this node stays in sync, but neither votes nor leads", "address", a.operator)
	} else if !ok {
		a.log.Warn("The operator key is not in the set: this node syncs without voting until the set adds it", "address", a.operator)
	}
	return nil
}

// run follows the registry and the peers file, and submits evidence, until ctx ends.
func (a *agreement) run(ctx context.Context, l1 *l1Access) {
	if a.comet == nil {
		return
	}
	var running sync.WaitGroup
	running.Go(func() { a.registry.Run(ctx, l1.rpc.Client()) })
	running.Go(func() { a.funds.Run(ctx, l1.rpc.Client()) })
	if a.peers != nil {
		running.Go(func() { a.peers.run(ctx, a.clock) })
	}
	if key := a.cfg.Agreement.Prover(); key != nil {
		newProver(l1.rpc.URL, key, a.log, func() (common.Address, []stake.Proof) {
			return a.comet.Operators().Params().Registry, proofs(a.comet.Evidence().Subblocks, a.operator)
		}).run(ctx, a.clock)
	}
	running.Wait()
}

// intercepted is the sequencer behind Options.Machine. What a Machine has no call for goes past that one.
type intercepted struct {
	rotation.Machine
	core rotation.Driven
}

func (i intercepted) Driven(rotation.Machine) rotation.Driven {
	return interceptedCalls{rotation.Adapt(i.Machine), i.core.(lineup.Listener), i.core.(forecast.Machine), i.core}
}

type interceptedCalls struct {
	rotation.Driven
	lineup.Listener
	forecast.Machine
	core rotation.Driven
}

func (i interceptedCalls) Close(sub *sequence.Subblock) { i.core.Close(sub) }

func (i interceptedCalls) Follow(t rotation.Terms) error {
	return errors.Join(i.Driven.Follow(t), i.core.Follow(rotation.Terms{Params: t.Params, Seal: t.Seal}))
}

var _ rpc.Agreement = (*agreement)(nil)

func (a *agreement) LeaderSchedule(n int) []rpc.Turn {
	turns := a.rotation.Schedule(n)
	out := make([]rpc.Turn, len(turns))
	next, interval := a.nextCut(), a.interval()
	// When the next subblock is overdue by more than the interval, no time can be foretold.
	known := !next.IsZero() && a.now().Sub(next) < interval
	for i, t := range turns {
		out[i] = rpc.Turn{Height: hexutil.Uint64(t.Height), Leader: t.Leader}
		if known {
			at := hexutil.Uint64(next.Add(time.Duration(i) * interval).UnixMilli())
			out[i].Expected = &at
		}
	}
	return out
}

// errAlone: the rotation is solo.
var errAlone = fmt.Errorf("%w: this operator is alone (rotation %s)", rpc.ErrUnavailable, config.Solo)

func (a *agreement) Operators() (*rpc.Operators, error) {
	r := a.comet
	if r == nil {
		return nil, errAlone
	}
	out := rpc.NewOperators(r.Operators())
	st := r.Status()
	out.Height, out.Counted = hexutil.Uint64(st.Height), hexutil.Uint64(st.Heights)
	out.Quorum = quorumOf(&st.Quorum)
	delivers := map[common.Address]cometbft.OperatorStatus{}
	for _, o := range st.Operators {
		delivers[o.Address] = o
	}
	for i := range out.Operators {
		o := &out.Operators[i]
		d := delivers[o.Address]
		o.Missed, o.Shortened = hexutil.Uint64(d.Missed), d.Shortened
		o.Led, o.Passed = hexutil.Uint64(d.Tally.Led), hexutil.Uint64(d.Tally.Passed)
		o.Voted, o.LastVoted = hexutil.Uint64(d.Tally.Voted), hexutil.Uint64(d.Tally.Last)
		o.Votes = !slices.ContainsFunc(out.Quorum.Missing, func(m rpc.MissingOperator) bool { return m.Address == o.Address })
	}
	return out, nil
}

func quorumOf(q *cometbft.Quorum) *rpc.Quorum {
	out := &rpc.Quorum{
		Lost: q.Lost, Voting: hexutil.Uint64(q.Voting), Power: hexutil.Uint64(q.Power), Missing: []rpc.MissingOperator{},
		Round: hexutil.Uint64(q.Round), AgreedAt: seconds(q.AgreedAt),
	}
	for _, m := range q.Missing {
		out.Missing = append(out.Missing, rpc.MissingOperator{
			Name: m.Name, Address: m.Operator, Power: hexutil.Uint64(m.Power), Since: seconds(m.Since), Connected: m.Connected,
		})
	}
	return out
}

// seconds is a time as the RPC has it, nil if it is not known.
func seconds(t time.Time) *hexutil.Uint64 {
	if t.IsZero() {
		return nil
	}
	s := hexutil.Uint64(t.Unix())
	return &s
}

func (a *agreement) Evidence() (*rpc.Evidence, error) {
	if a.comet == nil {
		return nil, errAlone
	}
	return rpc.NewEvidence(a.comet.Evidence()), nil
}

func (a *agreement) SubmitChange(c *operators.SignedChange) error {
	if a.comet == nil {
		return errAlone
	}
	if err := a.checkJoin(&c.Change); err != nil {
		return err
	}
	if err := a.checkRegistry(c); err != nil {
		return err
	}
	if err := a.comet.SubmitChange(c); err != nil && !errors.Is(err, cometbft.ErrKnown) {
		return err
	}
	a.log.Info("Took an approval of a change of the set", "change", &c.Change, "id", c.ID())
	return nil
}

// agreementStatus describes how this operator takes part in the agreement. It is nil if the operator is alone.
func (a *agreement) agreementStatus() *rpc.AgreementStatus {
	if a.comet == nil {
		return nil
	}
	st := a.comet.Status()
	return agreementOf(&st)
}

func agreementOf(st *cometbft.Status) *rpc.AgreementStatus {
	connected := make([]string, len(st.Peers))
	for i, p := range st.Peers {
		connected[i] = p.ID
	}
	slices.Sort(connected)
	return &rpc.AgreementStatus{
		NodeID: st.NodeID, Operator: st.Operator, Power: hexutil.Uint64(st.Power), Height: hexutil.Uint64(st.Height),
		Durable: hexutil.Uint64(st.Durable), Running: st.Running, Syncing: st.Syncing, Peers: hexutil.Uint64(len(st.Peers)),
		Connected: connected, LastLeader: st.Leader, LastRound: hexutil.Uint64(st.Round), Removed: st.Removed, Quorum: quorumOf(&st.Quorum),
	}
}

// leads says whether this operator proposes the next subblock.
func (a *agreement) leads() bool {
	if a.comet == nil {
		return true
	}
	turns := a.comet.Schedule(1)
	return a.operator != (common.Address{}) && len(turns) > 0 && turns[0].Leader == a.operator
}
