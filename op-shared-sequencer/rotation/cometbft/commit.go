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

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/agreed"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/gossip"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/participant"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// decided is an agreed block between FinalizeBlock and Commit.
type decided struct {
	participant.Decided
	began time.Time // when CometBFT began to commit the block
	// excused have lost a round of the height before, and are not to blame. Only this node has seen why, so its reports heed
	// that, and the state does not.
	excused []agreed.Voter
}

// FinalizeBlock computes the state after an agreed block. It does not run the subblock: nothing
// in the response depends on execution.
func (a *app) FinalizeBlock(_ context.Context, req *abci.RequestFinalizeBlock) (*abci.ResponseFinalizeBlock, error) {
	s, d := a.current(), &decided{began: a.stores.CommitBegan(), excused: a.part.Excused()}
	if uint64(req.Height) != s.Height+1 || len(req.Txs) == 0 {
		return nil, fmt.Errorf("height %d with %d transactions was agreed on after height %d", req.Height, len(req.Txs), s.Height)
	}
	var err error
	if d.Block, err = a.decode(req.Txs, req.ProposerAddress); err != nil {
		return nil, fmt.Errorf("height %d: two thirds agreed on a subblock that this program cannot read, perhaps of a protocol version above %d. "+
			"Upgrade it: %w", req.Height, protocol.Highest(), err)
	}
	d.Votes, d.Evidence = req.DecidedLastCommit, req.Misbehavior
	if d.After, d.Effects, err = s.Advance(d.Block, agreed.Rules{Misses: a.cfg.Timeouts.Misses, Signs: a.cfg.Timeouts.Signs}); err != nil {
		return nil, err
	}
	if s.Height > 0 {
		a.tallies.count(s, d.Votes, d.excused)
	}
	for _, err := range d.Refused {
		a.cfg.Metrics.ChangeWithoutEffect()
		a.cfg.Log.Warn("Agreed change has no effect", "height", req.Height, "err", err)
	}
	a.decided = d
	return &abci.ResponseFinalizeBlock{TxResults: d.Results, ValidatorUpdates: d.Updates, AppHash: d.After.Hash.Bytes()}, nil
}

// Commit hands the agreed subblock to the machine. The process may end after the machine has
// written its ledger, and before CometBFT has written that the height is committed. CometBFT can
// then repeat the height: it has already stored the block, its votes and the response of
// FinalizeBlock.
func (a *app) Commit(context.Context, *abci.RequestCommit) (*abci.ResponseCommit, error) {
	d := a.decided
	if d == nil {
		return nil, errors.New("commit without a block")
	}
	s, sub := d.After, d.Signed.Subblock
	a.before = a.voteRules()
	votes := a.storedVotes(s)
	if handOver := a.certificates.Certify(a.current()); handOver != nil { // first: a height that the ledger has is not repeated after a crash
		_ = a.gossip.Broadcast(gossip.HandOver, handOver) // it fails only for long messages
	}
	seen, err := a.commit(d)
	if err != nil {
		err = fmt.Errorf("commit of height %d (subblock %d of slot %d): %w", s.Height, sub.Index, sub.Slot, err)
		a.fatal(err)
		a.endSync()
		return nil, err
	}
	a.decided = nil
	a.sendShares()
	if !a.cfg.NoReadiness {
		a.part.Hear(votes...)
	}
	if sub.Last() {
		a.durable.Store(s.Height)
		a.noteMember(s.Set)
		a.peers.SetSeats(s.Set)
		a.claimSeat(s)
	}
	a.pace(s, d.began)
	a.cfg.Metrics.Committed(s.Height, seen.Round, a.cfg.Clock.Since(d.began))
	a.cfg.Metrics.Shortened(s.Shortened())
	a.tallies.heard(seen)
	a.rounds.progress()
	a.reportVotes(d, seen)
	return &abci.ResponseCommit{RetainHeight: a.retain(s)}, nil
}

// commit has the participant commit a block with its proven votes, and returns those.
func (a *app) commit(d *decided) (*types.Commit, error) {
	defer a.calls.enter("Commit")()
	if err := a.commitCtx.Err(); err != nil {
		return nil, err
	}
	height, sub := int64(d.After.Height), d.Signed.Subblock
	seen, meta := a.stores.Blocks.LoadSeenCommit(height), a.stores.Blocks.LoadBlockMeta(height)
	if seen == nil || meta == nil {
		return nil, errors.New("its votes or its header are not stored")
	}
	proof := d.Prove(&meta.Header)
	if d.After.Version >= protocol.V3 && !bytes.Equal(meta.Header.EvidenceHash, proof.Evidence.Hash()) {
		proof.Evidence = a.stores.Blocks.LoadBlock(height).Evidence.Evidence
	}
	votes, err := agreed.EncodeVotes(seen, proof)
	if err != nil {
		return nil, fmt.Errorf("its votes: %w", err)
	}
	a.witness.Agreed(a.current(), d.Block, seen)
	if sub.Index == 0 { // the slot before may have been given up
		a.slotVotes = nil
	}
	a.slotVotes = append(a.slotVotes, votes)
	if sub.Last() {
		if d.Agreement, err = d.After.Encode(a.slotVotes); err != nil {
			return nil, err
		}
		a.slotVotes = nil
	}
	d.Round = seen.Round
	if a.phase() == voting {
		d.Prevotes = a.prevotes
	}
	a.governance.Advance(d.After, d.Block, d.Effects)
	return seen, a.part.Commit(a.commitCtx, &d.Decided)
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
func (a *app) retain(s *agreed.State) int64 {
	if s.Height%retainEvery != 0 || s.Height <= a.cfg.KeepHeights {
		return 0
	}
	// A restart needs everything after the slot boundary that Info reports.
	keep := min(s.Height-a.cfg.KeepHeights, a.durable.Load())
	if a.cfg.Retain != nil {
		keep = min(keep, a.cfg.Retain())
	}
	return int64(keep)
}
