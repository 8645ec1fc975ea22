package cometbft

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"runtime"
	"time"

	abci "github.com/cometbft/cometbft/abci/types"
	"github.com/cometbft/cometbft/types"
	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// block is an agreed block between FinalizeBlock and Commit.
type block struct {
	*outcome
	sub     *sequence.Subblock
	hash    common.Hash    // of sub
	leader  common.Address // who signed sub
	proof   proof          // its header is read in Commit
	carried carried
	began   time.Time // when CometBFT began to commit the block
}

// FinalizeBlock computes the state after an agreed block. It does not run the subblock: nothing
// in the response depends on execution.
func (a *app) FinalizeBlock(_ context.Context, req *abci.RequestFinalizeBlock) (*abci.ResponseFinalizeBlock, error) {
	s := a.current()
	b := &block{began: a.stores.began.commit()}
	if uint64(req.Height) != s.height+1 || len(req.Txs) == 0 {
		return nil, fmt.Errorf("height %d with %d transactions was agreed on after height %d", req.Height, len(req.Txs), s.height)
	}
	signed, leader, err := a.decode(req.Txs[0])
	if err != nil {
		return nil, fmt.Errorf("height %d: two thirds agreed on a subblock that this program cannot read, perhaps of a protocol version above %d. "+
			"Upgrade it: %w", req.Height, protocol.Newest, err)
	}
	// A leader can propose one subblock here and another one to the others. Then ProcessProposal
	// has not seen the subblock that is agreed on.
	if s.leads(voter(req.ProposerAddress), leader) {
		a.observe(signed, leader)
		a.unagreed = nil
	}
	b.sub, b.hash, b.leader = signed.Subblock, signed.Hash(), leader
	b.proof = proof{signature: signed.Signature, round: signed.Round, ratification: signed.Ratification}
	for _, tx := range req.Txs[1:] { // the proof of the votes needs all of them, also those that cannot be decoded
		b.proof.changes = append(b.proof.changes, bytes.Clone(tx))
	}
	var results []*abci.ExecTxResult
	b.carried, results, _ = readCarried(b.proof.changes, b.sub.Last())
	creator := voter(req.ProposerAddress)
	b.outcome, err = s.advance(signed, b.carried, creator, req.DecidedLastCommit, a.cfg.Timeouts)
	if err != nil {
		return nil, err
	}
	if b.state.version >= protocol.V2 {
		b.state.stated = s.stated.Next(b.state.height, signed, s.set, b.state.set).WithStanding(s.stated, b.state.set, s.work(creator, req.DecidedLastCommit))
	}
	if s.height > 0 {
		a.tallies.count(s, req.DecidedLastCommit)
	}
	for _, err := range b.refused {
		a.cfg.Metrics.ChangeWithoutEffect()
		a.log.Warn("Agreed change has no effect", "height", req.Height, "err", err)
	}
	a.recordDoubleVotes(s, req.Misbehavior)
	a.block = b
	hash := bytes.Clone(b.state.hash[:])
	return &abci.ResponseFinalizeBlock{TxResults: results, ValidatorUpdates: b.updates, AppHash: hash}, nil
}

// recordDoubleVotes stores the evidence against operators that voted twice.
func (a *app) recordDoubleVotes(s *state, found []abci.Misbehavior) {
	for _, m := range found {
		v := operators.VoteEvidence{
			Kind: m.Type.String(), Operator: s.operator(voter(m.Validator.Address)), Address: common.BytesToAddress(m.Validator.Address), Height: uint64(m.Height),
			Time: uint64(m.Time.Unix()), Power: uint64(m.Validator.Power),
		}
		a.log.Error("Operator voted twice", "operator", v.Operator, "kind", v.Kind, "height", v.Height)
		if err := a.evidence.AddVotes(v); err != nil {
			a.log.Error("Evidence cannot be stored", "err", err)
		}
	}
}

// Commit hands the agreed subblock to the machine. The process may end after the machine has
// written its ledger, and before CometBFT has written that the height is committed. CometBFT can
// then repeat the height: it has already stored the block, its votes and the response of
// FinalizeBlock.
func (a *app) Commit(context.Context, *abci.RequestCommit) (*abci.ResponseCommit, error) {
	b := a.block
	if b == nil {
		return nil, errors.New("commit without a block")
	}
	var extensions [][]byte
	if !a.cfg.NoReadiness {
		extensions = storedExtensions(a.stores.blocks.LoadBlockExtendedCommit(int64(b.state.height)), b.state.last)
		a.certify(a.current(), extensions) // first: a height that the ledger has is not repeated after a crash
	}
	seen, err := a.commitBlock(b)
	if err != nil {
		err = fmt.Errorf("commit of height %d (subblock %d of slot %d): %w", b.state.height, b.sub.Index, b.sub.Slot, err)
		a.fatal(err)
		a.endSync()
		return nil, err
	}
	a.block = nil
	s, before := b.state, a.current()
	if b.sub.Last() {
		a.durable.Store(s.height)
	}
	a.mu.Lock()
	a.state = s
	a.mu.Unlock()
	a.changes.committed(s.set, s.set.Slot(), b.carried.changes)
	a.applyChanges(b)
	if r := b.proof.ratification; r != nil && s.set.Revision() != before.set.Revision() {
		a.log.Warn("Change is in force", "height", s.height, "slot", b.sub.Slot, "change", &r.Change)
		a.cfg.OnParams(s.set.Params())
	}
	a.amendments.prune(s.set)
	if !a.cfg.NoReadiness {
		a.hear(s, extensions)
	}
	if b.sub.Last() {
		a.followRegistry(s)
		a.claimSeat(s)
	}
	a.cfg.OnRatifiable(a.amendments.ratify(s.set, s.set.Slot(), a.announcements) != nil || a.update(s, 0) != nil)
	a.pace(s, b.began)
	a.cfg.Metrics.Committed(s.height, seen.Round, a.cfg.Clock.Since(b.began))
	a.cfg.Metrics.Shortened(s.shortened())
	a.tallies.heard(seen)
	a.rounds.progress()
	a.reportVotes(b, seen)
	return &abci.ResponseCommit{RetainHeight: a.retain(s)}, nil
}

// applyChanges does here what the changes of the set ask for that came in force with a block.
func (a *app) applyChanges(b *block) {
	if len(b.inForce) == 0 {
		return
	}
	set, chains := b.state.set, false
	for i := range b.inForce {
		c := &b.inForce[i]
		a.log.Warn("Change is in force", "height", b.state.height, "slot", b.sub.Slot, "change", c)
		chains = chains || c.Kind == operators.JoinChain || c.Kind == operators.LeaveChain
	}
	if a.signer != nil {
		if _, ok := set.Operator(a.signer.Address()); ok {
			a.member.Store(true)
		}
	}
	a.setOperators(set)
	if chains {
		a.setChains(set)
	}
}

// setChains names the set's chains to the machine.
func (a *app) setChains(set *operators.Set) {
	if err := a.machine.SetChains(set.Chains()); err != nil {
		a.log.Error("Chains of the set that this operator does not serve", "err", err)
	}
}

// commitBlock has the machine commit the block's subblock, and returns the votes for the block.
func (a *app) commitBlock(b *block) (*types.Commit, error) {
	defer a.calls.enter("Commit")()
	if err := a.commitCtx.Err(); err != nil {
		return nil, err
	}
	seen, votes, err := a.provenVotes(b)
	if err != nil {
		return nil, err
	}
	a.guard.sawBlock(b, seen) // first: a height that the ledger has is not repeated after a crash
	a.lastVotes.noteCommit(seen)
	if b.sub.Index == 0 { // the slot before may have been given up
		a.slotVotes = nil
	}
	a.slotVotes = append(a.slotVotes, votes)
	var agreement []byte
	if b.sub.Last() {
		if agreement, err = b.state.encode(a.slotVotes); err != nil {
			return nil, err
		}
		a.slotVotes = nil
	}
	if w, ok := a.machine.(rotation.Witness); ok {
		power, total := a.current().powerOf(b.leader)
		w.Witness(rotation.Agreed{
			Turn: rotation.Turn{Height: b.state.height, Leader: b.leader}, Round: int(seen.Round), Missed: a.current().missed(seen.Round),
			Power: power, Total: total,
		})
	}
	return seen, a.machine.Commit(rotation.WithHash(a.commitCtx, b.sub, b.hash), b.sub, agreement)
}

// provenVotes returns the votes for a block, also in the form of the ledger: encoded with their proof.
func (a *app) provenVotes(b *block) (seen *types.Commit, encoded []byte, err error) {
	seen = a.stores.blocks.LoadSeenCommit(int64(b.state.height))
	if seen == nil {
		return nil, nil, errors.New("its votes are not stored")
	}
	meta := a.stores.blocks.LoadBlockMeta(int64(b.state.height))
	if meta == nil {
		return nil, nil, errors.New("its header is not stored")
	}
	b.proof.header = &meta.Header
	if encoded, err = seen.ToProto().Marshal(); err == nil {
		encoded, err = b.proof.appendTo(encoded)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("its votes: %w", err)
	}
	return seen, encoded, nil
}

// endSync ends the goroutine that syncs blocks after one of them could not be committed. CometBFT
// panics after an error of Commit. Its consensus recovers from that; its sync does not, and the
// process would end before the rotation is stopped.
func (a *app) endSync() {
	if a.phase() == syncing {
		<-a.turnCtx.Done()
		runtime.Goexit()
	}
}

// retainEvery is how often old heights are deleted, in heights. It costs a synced write.
const retainEvery = 100

// retain returns the lowest height that is kept, or 0 to delete nothing.
func (a *app) retain(s *state) int64 {
	if s.height%retainEvery != 0 || s.height <= a.cfg.KeepHeights {
		return 0
	}
	// A restart needs everything after the slot boundary that Info reports.
	keep := min(s.height-a.cfg.KeepHeights, a.durable.Load())
	if a.cfg.Retain != nil {
		keep = min(keep, a.cfg.Retain())
	}
	return int64(keep)
}
