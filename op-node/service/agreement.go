package service

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/log"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/intake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/envelope"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/refund"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// messageOverhead is more than a message between operators adds to its bundle.
const messageOverhead = 1 << 10

// makeRotation makes the rotation that the configuration names.
func (sh *shared) makeRotation(m rotation.Machine, l cometbft.Lane, adjust func(*cometbft.Config)) (rotation.Rotation, error) {
	if sh.cfg.Rotation == config.Solo {
		return sh.makeSolo(m)
	}
	if err := sh.checkNoOpenSlot(); err != nil {
		return nil, err
	}
	a, bundles := &sh.cfg.Agreement, gossiped{sh.pool, sh.cfg.Bundles.MaxBytes, sh.rpcConfig.Refunds, sh.rpcConfig.Intake}
	needed := &retention{log: sh.log, safe: sh.core.SafeSlot, slots: sh.ledger.Slots, heightOf: heightOf}
	peers, err := a.Admitted()
	if err != nil {
		return nil, err
	}
	cfg := cometbft.Config{
		Dir: config.ConsensusDir(sh.cfg.DataDir), Genesis: a.Operators, OperatorKey: a.OperatorKey, Password: a.Password, Listen: a.Listen, Peers: peers,
		OnBundle: bundles.take, OnCancel: bundles.cancel, Bundles: func() [][]byte { return waiting(sh.pool) },
		OnSubmission: bundles.takeSubmission, Submissions: func() [][]byte { return submissions(sh.pool) },
		OnEnvelope: sh.takeEnvelope, OnThrottle: sh.takeThrottle, Lane: l, Registry: sh.registry,
		OnParams: sh.followParams, OnRatifiable: sh.core.SealAtOnce, Program: sh.version, Settings: sh.settings,
		Ledger: sh.ledger, SafeSlot: sh.core.SafeSlot, OnBehind: sh.troubles.FellBehind,
		Fatal: sh.fatal, Retain: needed.height, Log: sh.log, Metrics: sh.metrics.Rotation(),
		Timeouts: cometbft.Timeouts{Propose: a.TimeoutPropose, Vote: a.TimeoutVote},
		// Every bundle that one operator accepts has to fit into a message to the others.
		Gossip: cometbft.GossipLimits{Bytes: max(sh.cfg.Bundles.MaxBytes, envelope.MaxEncoded) + messageOverhead},
	}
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
	if a.OperatorKey == nil {
		sh.log.Info("Without an operator key this node follows and never leads")
		return r, nil
	}
	sh.operator = crypto.PubkeyToAddress(a.OperatorKey.PublicKey)
	if _, ok := r.Operators().Operator(sh.operator); !ok && r.Status().Removed {
		sh.log.Warn("This operator was removed from the set: this node follows, and neither votes nor leads", "address", sh.operator)
	} else if !ok {
		sh.log.Warn("The operator key is not of an operator of the set: this node follows until the set takes it in", "address", sh.operator)
	}
	return r, nil
}

// sharingPool sends each bundle and each cancellation that it accepts to the other operators.
type sharingPool struct {
	*bundlepool.Pool
	log      log.Logger
	unshared func() // called when a bundle could not be sent
	others   interface {
		Broadcast(bundle []byte) error
		BroadcastSubmission(submission []byte) error
		BroadcastCancel(cancel []byte) error
	}
}

// Add accepts a bundle. It does not fail if the bundle cannot be sent to the others, because this
// operator can still execute it when it leads.
func (p *sharingPool) Add(b *sequence.Bundle) (common.Hash, error) {
	hash, err := p.Pool.Add(b)
	if err != nil {
		return hash, err
	}
	if err := p.share(hash, b); err != nil {
		p.unshared()
		p.log.Warn("Bundle is not passed on to the other operators", "bundle", hash, "err", err)
	}
	return hash, nil
}

func (p *sharingPool) share(hash common.Hash, b *sequence.Bundle) error {
	waits, shared := p.Submissions(hash)
	switch {
	case !shared:
		return p.others.Broadcast(b.Encode())
	case len(waits) == 0: // it is executed, which the others see
		return nil
	}
	return p.others.BroadcastSubmission(waits[0].Encode())
}

// Cancel cancels a bundle. Operators that do not receive the cancellation may still execute the bundle.
func (p *sharingPool) Cancel(hash common.Hash, signature []byte) error {
	if s, err := p.Status(hash); err == nil && s.State == bundlepool.Cancelled {
		return nil // the others have received the first cancellation
	}
	if err := p.Pool.Cancel(hash, signature); err != nil {
		return err
	}
	if err := p.others.BroadcastCancel(append(hash.Bytes(), signature...)); err != nil {
		p.unshared()
		p.log.Warn("Cancellation is not passed on to the other operators", "bundle", hash, "err", err)
	}
	return nil
}

// gossiped accepts bundles and cancellations from other operators.
type gossiped struct {
	pool     *bundlepool.Pool
	maxBytes int
	refunds  refund.Policy
	intake   *intake.Bundles
}

// take accepts a bundle. Its errors are those of the rotation, which judges the peer by them.
func (g gossiped) take(data []byte) error { return g.takeAt(0, data) }

// takeSubmission is take from protocol version 2 on.
func (g gossiped) takeSubmission(data []byte) error {
	height, bundle, err := sequence.SplitSubmission(data)
	if err != nil {
		return fmt.Errorf("%w: %w", cometbft.ErrGarbage, err)
	}
	return g.takeAt(height, bundle)
}

func (g gossiped) takeAt(height uint64, data []byte) error {
	if len(data) > g.maxBytes {
		return fmt.Errorf("%w: a bundle of %d bytes, at most %d are taken here", cometbft.ErrNotNow, len(data), g.maxBytes)
	}
	b, err := sequence.DecodeBundle(data)
	if err != nil {
		return fmt.Errorf("%w: %w", cometbft.ErrGarbage, err)
	}
	// Not passed on either: operators of a version without refunds disconnect from who sends them one.
	if _, err := g.refunds.Rebate(b.Terms); err != nil {
		return fmt.Errorf("%w: %w", cometbft.ErrNotNow, err)
	}
	err = g.pool.Take(sequence.Submission{Height: height, Bundle: b})
	if errors.Is(err, bundlepool.ErrNoNews) {
		return cometbft.ErrKnown
	}
	if err == nil {
		g.intake.Gossiped(b, g.pool.Check)
		return nil
	}
	if alwaysInvalid(err) {
		return err
	}
	return fmt.Errorf("%w: %w", cometbft.ErrNotNow, err)
}

// cancel accepts a cancellation: the bundle's hash [32] and the signature [65].
func (g gossiped) cancel(data []byte) error {
	if len(data) != common.HashLength+crypto.SignatureLength {
		return fmt.Errorf("%w: a cancellation of %d bytes", cometbft.ErrGarbage, len(data))
	}
	hash := common.Hash(data[:common.HashLength])
	if g.pool.Withdrawn(hash) {
		return cometbft.ErrKnown
	}
	err := g.pool.Cancel(hash, data[common.HashLength:])
	if err == nil || errors.Is(err, bundlepool.ErrNotSender) {
		return err
	}
	return fmt.Errorf("%w: %w", cometbft.ErrNotNow, err)
}

// alwaysInvalid says whether an error of the pool means that a bundle is invalid at every operator and at
// any time. Operators have different limits, and may have different clocks, chains and newest blocks.
func alwaysInvalid(err error) bool {
	invalid, ok := errors.AsType[*bundlepool.InvalidError](err)
	if !ok {
		return false
	}
	for _, may := range []error{
		bundlepool.ErrExpired, bundlepool.ErrTooFarAhead, bundlepool.ErrUnknownChain,
		bundlepool.ErrTooManyItems, bundlepool.ErrTooLarge, bundlepool.ErrGas, bundlepool.ErrNonceUsed,
		bundlepool.ErrFollows, bundlepool.ErrSandwich, bundlepool.ErrVersion,
	} {
		if errors.Is(invalid.Kind, may) {
			return false
		}
	}
	return true
}

// Limits on the waiting bundles that are sent to a peer when it connects.
const (
	welcomeBundles = 1024
	welcomeBytes   = 4 << 20
)

// waiting returns the pool's bundles for a peer that connects, which may have missed them.
func waiting(pool *bundlepool.Pool) [][]byte {
	if _, shared := pool.Submissions(); shared {
		return nil
	}
	var out [][]byte
	size := 0
	for _, e := range pool.Pending(pool.Slot()) {
		if size += e.Size; len(out) == welcomeBundles || size > welcomeBytes {
			break
		}
		out = append(out, e.Bundle.Encode())
	}
	return out
}

// submissions is waiting from protocol version 2 on.
func submissions(pool *bundlepool.Pool) (out [][]byte) {
	all, _ := pool.Submissions()
	size := 0
	for _, s := range all[:min(len(all), welcomeBundles)] {
		data := s.Encode()
		size += len(data)
		if size > welcomeBytes {
			break
		}
		out = append(out, data)
	}
	return out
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
