package cometbft

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	abci "github.com/cometbft/cometbft/abci/types"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/log"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// interceptor may change what the app proposes. Tests make operators lie with it.
type interceptor func(height uint64, txs [][]byte) [][]byte

var subblockLimits = operators.Limits{Bytes: maxSubblockBytes, Items: operators.DefaultLimits.Items}

// PrepareProposal is this operator's turn. With an empty block it passes.
func (a *app) PrepareProposal(_ context.Context, req *abci.RequestPrepareProposal) (*abci.ResponsePrepareProposal, error) {
	txs, err := a.propose(req)
	if err != nil {
		a.cfg.Metrics.Passed()
		level := log.LevelInfo
		if a.turnCtx.Err() != nil {
			level = log.LevelDebug
		}
		a.log.Log(level, "Turn is passed on", "height", req.Height, "err", err)
		txs = nil
	}
	if a.cfg.intercept != nil {
		txs = a.cfg.intercept(uint64(req.Height), txs)
	}
	return &abci.ResponsePrepareProposal{Txs: txs}, nil
}

// propose returns a block's transactions: this operator's subblock, an update from the registry, and approvals of changes.
func (a *app) propose(req *abci.RequestPrepareProposal) ([][]byte, error) {
	if err := a.turnCtx.Err(); err != nil {
		return nil, err
	}
	if a.signer == nil {
		return nil, errors.New("this node has votes and no operator key")
	}
	if a.guard.held.Load() {
		return nil, errHeld
	}
	s, height := a.current(), uint64(req.Height)
	if height != s.height+1 {
		return nil, fmt.Errorf("height %d is agreed on", s.height)
	}
	round := a.enterRound(s)
	ctx, cancel := context.WithTimeout(a.turnCtx, a.proposeLimit(s, round))
	defer cancel()

	signed, err := a.subblock(ctx, s, round)
	if err != nil {
		return nil, err
	}
	a.proposed = signed
	if signed.Subblock.Last() {
		signed = new(*signed) // the signer may keep its own
		signed.Ratification = a.amendments.ratify(s.set, signed.Subblock.Slot, a.announcements)
	}
	enc := signed.Encode()
	size := int64(len(enc)) + 8 // CometBFT counts the length's bytes, too
	if len(enc) > maxSubblockBytes || size > req.MaxTxBytes {
		return nil, fmt.Errorf("the subblock has %d bytes, at most %d can be proposed", len(enc), min(maxSubblockBytes, req.MaxTxBytes-8))
	}
	a.decoded = decoded{enc, signed, a.signer.Address()}
	txs := [][]byte{enc}
	var u *operators.Update
	if signed.Subblock.Last() {
		u = a.update(s, round)
	}
	if u != nil {
		txs = append(txs, u.Encode())
		size += int64(len(txs[1])) + 8 // maxBlockBytes has room for it
		if len(u.Entries) > 0 {
			a.entryPause.proposed(s)
		}
	}
	for _, c := range a.changes.valid(s.set, signed.Subblock.Slot, 1+maxBlockChanges-len(txs)) {
		enc := c.Encode()
		if size += int64(len(enc)) + 8; size > req.MaxTxBytes {
			break
		}
		txs = append(txs, enc)
	}
	return txs, nil
}

// proposeLimit returns how long this operator may take to propose. The way to the others needs a part of the
// time that they wait.
func (a *app) proposeLimit(s *state, round int32) time.Duration {
	limit := extended(a.cfg.Timeouts.Propose, round)
	if round == 0 && s.turns[a.self].Short {
		limit = a.cfg.Timeouts.Short
	}
	if limit > a.cfg.Timeouts.Margin {
		limit -= a.cfg.Timeouts.Margin
	}
	return limit
}

// subblock returns a new subblock, signed for the round. Protocol version 1 allows one signature for a height and view,
// so there it returns the one that this operator has proposed at this height before, if that is still valid.
func (a *app) subblock(ctx context.Context, s *state, round int32) (*operators.SignedSubblock, error) {
	defer a.calls.enter("Propose")()
	height, byRound := s.height+1, s.nextVersion() >= protocol.V2
	if p := a.proposed; p != nil && p.Height == height && a.repeats(p.Subblock) && !byRound && a.machine.Verify(ctx, p.Subblock) == nil {
		return p, nil
	}
	sub, err := a.machine.Propose(ctx, a.quorumReady())
	if err != nil {
		return nil, err
	}
	if byRound {
		return a.signer.SignRound(height, uint32(round), sub)
	}
	signed, err := a.signer.Sign(height, sub)
	if err != nil {
		return nil, err
	}
	if signed.Subblock != sub && signed.Hash() != sub.Hash() {
		// Another subblock was signed for this height, before a restart or on an earlier turn.
		// To sign the new one as well would be equivocation.
		if err := a.machine.Verify(ctx, signed.Subblock); err != nil {
			return nil, fmt.Errorf("another subblock is signed for this height, and is not valid now: %w", err)
		}
	}
	return signed, nil
}

// repeats tells the machine that its subblock was not agreed on, and says whether it stays with it.
func (a *app) repeats(sub *sequence.Subblock) bool {
	r, ok := a.machine.(rotation.Retrier)
	return !ok || r.Retry(sub)
}

// ProcessProposal says whether this operator votes for a proposal.
func (a *app) ProcessProposal(_ context.Context, req *abci.RequestProcessProposal) (*abci.ResponseProcessProposal, error) {
	s := a.current()
	turn := rotation.Turn{Height: uint64(req.Height), Leader: s.operator(voter(req.ProposerAddress))}
	if a.vouched(req.Hash) {
		// The block may not have run here, so this operator builds nothing on it before it is agreed on.
		a.log.Info("Proposal is voted for without running it: two thirds did in an earlier round", "height", turn.Height, "leader", turn.Leader)
		return &abci.ResponseProcessProposal{Status: abci.ResponseProcessProposal_ACCEPT}, nil
	}
	if r := a.check(s, req); r != nil {
		a.reportRejection(turn, r)
		return &abci.ResponseProcessProposal{Status: abci.ResponseProcessProposal_REJECT}, nil
	}
	a.mayLead(s, s.height+2)
	return &abci.ResponseProcessProposal{Status: abci.ResponseProcessProposal_ACCEPT}, nil
}

func (a *app) reportRejection(t rotation.Turn, r *rejection) {
	if a.turnCtx.Err() != nil {
		r.reason = RejectStopping
	}
	a.cfg.Metrics.Rejected(r.reason)
	level := log.LevelWarn
	if r.reason == RejectPass || r.reason == RejectStopping {
		level = log.LevelDebug
	}
	a.log.Log(level, "Proposal is rejected", "height", t.Height, "leader", t.Leader, "reason", r.reason, "err", r.err)
	if a.cfg.OnRejected != nil && r.reason != RejectStopping {
		a.cfg.OnRejected(t, r.reason, r.err)
	}
}

// vouched applies rotation.Vouched to the block that CometBFT asks about. This goroutine has
// the lock of CometBFT's state. So the fields can be read, and GetRoundState would block forever.
func (a *app) vouched(block []byte) bool {
	cs := a.consensus.Load()
	if cs == nil || cs.Proposal == nil {
		return false
	}
	return rotation.Vouched(common.BytesToHash(block), int(cs.Proposal.POLRound), func(round int) (common.Hash, bool) {
		id, ok := cs.Votes.Prevotes(int32(round)).TwoThirdsMajority()
		return common.BytesToHash(id.Hash), ok
	})
}

// check says why this operator does not vote for a proposal, nil if it does.
func (a *app) check(s *state, req *abci.RequestProcessProposal) *rejection {
	if len(req.Txs) == 0 {
		return reject(RejectPass, "the leader passes")
	}
	// CometBFT lets evidence pass whose header it lacks (cometbft-patches), so that this node can follow.
	for _, m := range req.Misbehavior {
		if a.stores.blocks.LoadBlockMeta(m.Height) == nil {
			return reject(RejectVerify, "its evidence is of height %d, which this operator does not have", m.Height)
		}
	}
	if len(req.Txs) > 1+maxBlockChanges {
		return reject(RejectMalformed, "%d changes, at most %d", len(req.Txs)-1, maxBlockChanges)
	}
	signed, leader, err := a.decode(req.Txs[0])
	if err != nil {
		return &rejection{RejectMalformed, err}
	}
	if !s.leads(voter(req.ProposerAddress), leader) {
		return reject(RejectLeader, "the subblock is signed by %s, who did not propose it", leader)
	}
	a.observe(signed, leader)
	if signed.Height != uint64(req.Height) || signed.Height != s.height+1 {
		return reject(RejectHeight, "the subblock is signed for height %d", signed.Height)
	}
	if v := signed.Subblock.Protocol(); v != s.nextVersion() {
		return reject(RejectMalformed, "the subblock has protocol version %d, the set is at %d", v, s.nextVersion())
	}
	// Otherwise a leader could sign two subblocks in one turn, and leave no evidence.
	if round := a.enterRound(s); s.nextVersion() >= protocol.V2 && signed.Round != uint64(round) {
		return reject(RejectHeight, "the subblock is signed for round %d, this is round %d", signed.Round, round)
	}
	with, _, err := readCarried(req.Txs[1:], signed.Subblock.Last())
	if err == nil {
		err = errors.Join(with.apply(s.set.Clone(), signed.Height, signed)...)
	}
	if err == nil && with.update != nil {
		err = a.checkEntries(s, with.update)
	}
	if err != nil {
		return &rejection{RejectChange, err}
	}
	defer a.calls.enter("Verify")()
	if err := a.machine.Verify(rotation.WithHash(a.turnCtx, signed.Subblock, signed.Hash()), signed.Subblock); err != nil {
		return &rejection{RejectVerify, err}
	}
	return nil
}

// rejection says why this operator does not vote for a proposal.
type rejection struct {
	reason string // one of Reject…
	err    error
}

func (r *rejection) Error() string { return r.err.Error() }

func reject(reason, format string, args ...any) *rejection {
	return &rejection{reason, fmt.Errorf(format, args...)}
}

// decode reads a block's subblock and recovers who signed it.
func (a *app) decode(tx []byte) (*operators.SignedSubblock, common.Address, error) {
	if d := a.decoded; d.signed != nil && bytes.Equal(tx, d.tx) {
		return d.signed, d.leader, nil
	}
	signed, err := operators.DecodeSignedSubblock(tx, subblockLimits)
	if err != nil {
		return nil, common.Address{}, err
	}
	leader, err := signed.Leader(a.setID)
	if err == nil {
		a.decoded = decoded{tx, signed, leader}
	}
	return signed, leader, err
}

// decoded is a subblock as a block carries it, with who signed it.
type decoded struct {
	tx     []byte
	signed *operators.SignedSubblock
	leader common.Address
}
