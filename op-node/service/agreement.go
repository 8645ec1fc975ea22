package service

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/bundlegossip"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// makeRotation makes the rotation that the configuration names.
func (sh *shared) makeRotation(m rotation.Machine, l cometbft.Lane, adjust func(*cometbft.Config)) (rotation.Rotation, error) {
	if sh.cfg.Rotation == config.Solo {
		return sh.makeSolo(m)
	}
	if err := sh.checkNoOpenSlot(); err != nil {
		return nil, err
	}
	a := &sh.cfg.Agreement
	needed := &retention{log: sh.log, safe: sh.core.SafeSlot, slots: sh.ledger.Slots, heightOf: heightOf}
	peers, err := a.Admitted()
	if err != nil {
		return nil, err
	}
	cfg := cometbft.Config{
		Dir: config.ConsensusDir(sh.cfg.DataDir), Genesis: a.Operators, OperatorKey: a.OperatorKey, Operator: a.RemoteOperator, Password: a.Password, Listen: a.Listen, Peers: peers,
		OnThrottle: sh.takeThrottle, Lane: l, Registry: sh.registry,
		OnParams: sh.followParams, Program: sh.version, Settings: sh.settings,
		Ledger: sh.ledger, SafeSlot: sh.core.SafeSlot, OnBehind: sh.troubles.FellBehind,
		Fatal: sh.fatal, Retain: needed.height, Log: sh.log, Metrics: sh.metrics.Rotation(),
		Timeouts: cometbft.Timeouts{Propose: a.TimeoutPropose, Vote: a.TimeoutVote},
	}
	bundlegossip.Receiver{Pool: sh.pool, MaxBytes: sh.cfg.Bundles.MaxBytes, Refunds: sh.rpcConfig.Refunds, Intake: sh.rpcConfig.Intake, Lane: sh.lane}.Attach(&cfg)
	cfg.OnHeld = sh.troubles.Held
	cfg.Clock = sh.clock
	if sh.page != nil {
		cfg.OnRejected = sh.page.Rejected
	}
	if adjust != nil {
		adjust(&cfg)
	}
	r, err := cometbft.New(cfg, m)
	if err != nil {
		return nil, err
	}
	sh.comet = r
	if a.PeersFile != "" {
		sh.peers = &peersWatch{log: sh.log, read: a.Admitted, apply: r.SetPeers, inForce: peers, lastRead: peers}
	}
	if a.Follower {
		sh.log.Info("This node is a chain owner's follower: each operator has to list it", "peer", cometbft.FollowerPrefix+r.Status().NodeID)
		return r, nil
	}
	if a.Operator() == nil {
		sh.log.Info("Without an operator key this node verifies subblocks and never leads")
		return r, nil
	}
	sh.operator = a.Operator().Address()
	if _, ok := r.Operators().Operator(sh.operator); !ok && r.Status().Removed {
		sh.log.Warn("This operator was removed from the set: this node stays in sync, but neither votes nor leads", "address", sh.operator)
	} else if !ok {
		sh.log.Warn("The operator key is not in the set: this node syncs without voting until the set adds it", "address", sh.operator)
	}
	return r, nil
}

// intercepted is the sequencer behind Options.Machine. What a Machine has no call for goes past that one.
type intercepted struct {
	rotation.Machine
	core rotation.Driven
}

func (i intercepted) Driven(rotation.Machine) rotation.Driven {
	return interceptedCalls{rotation.Adapt(i.Machine), i.core}
}

type interceptedCalls struct {
	rotation.Driven
	core rotation.Driven
}

func (i interceptedCalls) Close(sub *sequence.Subblock) { i.core.Close(sub) }

func (i interceptedCalls) Follow(t rotation.Terms) error {
	return errors.Join(i.Driven.Follow(t), i.core.Follow(rotation.Terms{Params: t.Params, Seal: t.Seal}))
}

// agreement implements rpc.Agreement on the rotation.
type agreement struct {
	sh *shared
	// nextCut is when the next subblock is proposed; later ones follow at this interval.
	nextCut  func() time.Time
	interval func() time.Duration
	now      func() time.Time
}

var _ rpc.Agreement = (*agreement)(nil)

func (a *agreement) LeaderSchedule(n int) []rpc.Turn {
	turns := a.sh.rotation.Schedule(n)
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
	r := a.sh.comet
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
	if a.sh.comet == nil {
		return nil, errAlone
	}
	return rpc.NewEvidence(a.sh.comet.Evidence()), nil
}

func (a *agreement) SubmitChange(c *operators.SignedChange) error {
	if a.sh.comet == nil {
		return errAlone
	}
	if err := a.sh.comet.SubmitChange(c); err != nil && !errors.Is(err, cometbft.ErrKnown) {
		return err
	}
	a.sh.log.Info("Took an approval of a change of the set", "change", &c.Change, "id", c.ID())
	return nil
}

// agreementStatus describes how this operator takes part in the agreement. It is nil if the operator is alone.
func (sh *shared) agreementStatus() *rpc.AgreementStatus {
	if sh.comet == nil {
		return nil
	}
	st := sh.comet.Status()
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
func (sh *shared) leads() bool {
	if sh.comet == nil {
		return true
	}
	turns := sh.comet.Schedule(1)
	return sh.operator != (common.Address{}) && len(turns) > 0 && turns[0].Leader == sh.operator
}
