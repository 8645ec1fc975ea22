package agreed

import (
	"bytes"
	"fmt"
	"maps"
	"slices"

	abci "github.com/cometbft/cometbft/abci/types"
	"github.com/cometbft/cometbft/crypto/ed25519"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/certify"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// Block is what the rules read of a block.
type Block struct {
	Signed  *operators.SignedSubblock
	Leader  common.Address  // who signed the subblock
	Creator Voter           // who proposed the block
	Carried [][]byte        // its transactions after the subblock
	Votes   abci.CommitInfo // for the block before
	// Evidence is that of double votes.
	Evidence []abci.Misbehavior
}

// Effects are what a node has to do about a block, besides committing its subblock.
type Effects struct {
	Results   []*abci.ExecTxResult // of its transactions
	Updates   []abci.ValidatorUpdate
	Approvals []*operators.SignedChange // that it carries
	InForce   []operators.Change        // from the next slot on
	Refused   []error                   // why parts of it have no effect
	Missed    []Voter                   // who missed a turn at the height before
}

// Advance returns the state after the next height's block. It takes any block that was agreed on, also one that Check refuses.
func (s *State) Advance(b *Block, rules Rules) (*State, *Effects, error) {
	sub := b.Signed.Subblock
	n := &State{
		Height: s.Height + 1, Version: s.NextVersion(), Set: s.Set.Clone(), Last: s.Now, Now: s.Next, Creator: b.Creator,
		Turns: maps.Clone(s.Turns), leaving: slices.Clone(s.leaving),
	}
	with, _ := readCarried(b.Carried, sub.Last())
	e := &Effects{Results: with.results, Approvals: with.changes, Refused: with.apply(n.Set, n.Height, b.Signed)}
	for _, m := range b.Evidence {
		if operator, ok := s.Convicts(m); ok && n.Version >= protocol.V3 {
			n.Set.Convict(operator, uint64(m.Height), n.Height)
		}
	}
	if n.Set.Revision() != s.Set.Revision() {
		e.InForce = append(e.InForce, b.Signed.Ratification.Change)
	}
	if s.Height > 0 {
		e.Missed = n.updateTurns(s, b.Votes, rules)
	}
	if sub.Last() {
		e.InForce = append(e.InForce, n.Set.Boundary(sub.Slot)...)
	}
	n.Hash = appHash(b.Signed.Hash(), n.Set)

	next := s.Next.Copy()
	if len(e.InForce) > 0 {
		e.Updates = n.validatorUpdates(s.Set)
	}
	vals, err := types.PB2TM.ValidatorUpdates(e.Updates)
	if err == nil {
		err = next.UpdateWithChangeSet(vals)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("changes of the operators at height %d: %w", n.Height, err)
	}
	next.IncrementProposerPriority(1)
	n.Next = precomputed(next)
	n.leaving = slices.DeleteFunc(n.leaving, func(l leaving) bool { return l.Until <= n.Height })
	n.pruneTurns()
	if n.Version >= protocol.V2 {
		n.Stated = s.Stated.Next(n.Height, b.Signed, s.Set, n.Set).WithStanding(s.Stated, n.Set, s.work(b))
	}
	return n, e, nil
}

// validatorUpdates returns the updates that bring CometBFT's voters to the new set, and records who
// leaves.
func (s *State) validatorUpdates(before *operators.Set) []abci.ValidatorUpdate {
	var updates []abci.ValidatorUpdate
	update := func(k operators.ConsensusKey, power uint64) {
		updates = append(updates, abci.UpdateValidator(bytes.Clone(k[:]), int64(power), ed25519.KeyType))
	}
	for _, o := range before.Operators() {
		now, ok := s.Set.ByConsensusKey(o.ConsensusKey)
		if !ok {
			update(o.ConsensusKey, 0)
		}
		if !ok || now.Address != o.Address {
			s.leaving = append(s.leaving, leaving{o.ConsensusKey, o.Address, s.Height + 1})
		}
	}
	for _, o := range s.Set.Operators() {
		if was, ok := before.ByConsensusKey(o.ConsensusKey); !ok || was.Power != o.Power {
			update(o.ConsensusKey, o.Power)
		}
	}
	return updates
}

// work returns what the next block shows of the operators' work.
func (s *State) work(b *Block) certify.Turn {
	if s.Set.Params().Registry == (common.Address{}) {
		return certify.Turn{}
	}
	turn := certify.Turn{Leader: s.Operator(b.Creator)}
	for _, v := range b.Votes.Votes {
		if v.BlockIdFlag == cmtproto.BlockIDFlagCommit {
			turn.Votes = append(turn.Votes, client.Signer{Address: s.Operator(Voter(v.Validator.Address)), Power: hexutil.Uint64(v.Validator.Power)})
		}
	}
	return turn
}
