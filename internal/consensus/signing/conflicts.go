package signing

import (
	"encoding/json"
	"sync"

	"github.com/cometbft/cometbft/p2p"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/rlp"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/agreed"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
)

// A precommit has only a signature, so one for another statement looks like any bad signature. A node that refuses it therefore
// shows its own signed statement, and a node that has another one answers with that. Both then hold the two.

// sightedStatementBody is a statement with one operator's signature, in RLP.
type sightedStatementBody struct {
	Statement client.Statement
	Signature []byte
}

// conflicts bounds what is sent and logged: once for each operator and height.
type conflicts struct {
	mu    sync.Mutex
	shown uint64                    // the height of the own statement that was shown last
	seen  map[common.Address]uint64 // the highest height at which an operator has signed another statement
}

func (c *conflicts) show(height uint64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	first := height > c.shown
	c.shown = max(c.shown, height)
	return first
}

func (c *conflicts) note(operator common.Address, height uint64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.seen == nil {
		c.seen = map[common.Address]uint64{}
	}
	first := height > c.seen[operator]
	c.seen[operator] = max(c.seen[operator], height)
	return first
}

// ShowStatement sends the peers this operator's signed statement of a height.
func (w *Witness) ShowStatement(height uint64) {
	own, signature := w.certificates.signed(height, w.guard.Operator)
	if signature == nil || !w.conflicts.show(height) {
		return
	}
	if data, err := rlp.EncodeToBytes(&sightedStatementBody{*own, signature}); err == nil {
		w.share(sightedStatement, data)
	}
}

// kindTwoStatements is the kind of evidence against an operator that has signed both.
const kindTwoStatements = "TWO_STATEMENTS"

// takeStatement compares a peer's statement with this node's.
func (w *Witness) takeStatement(from p2p.Peer, data []byte) error {
	var other sightedStatementBody
	if err := rlp.DecodeBytes(data, &other); err != nil {
		return err
	}
	height, digest, set := uint64(other.Statement.Height), other.Statement.Digest(), w.state().Set
	signer, err := client.RecoverSigner(digest, other.Signature)
	if err != nil {
		return err
	}
	o, member := set.Operator(signer)
	if !member || other.Statement.Set != set.ID() {
		return nil
	}
	own, signature := w.certificates.signed(height, signer)
	if own == nil || own.Digest() == digest || !w.conflicts.note(signer, height) {
		return nil
	}
	both, _ := json.Marshal([]any{own, hexutil.Bytes(signature), &other.Statement, hexutil.Bytes(other.Signature)}) // they have a JSON form
	w.log.Error("Two statements for one height: compare the releases of this node and of that operator", "height", height, "operator", o.Name,
		"peer", from.ID(), "statements", string(both))
	w.ShowStatement(height)
	if signature != nil {
		w.record(operators.VoteEvidence{
			Kind: kindTwoStatements, Operator: signer, Address: common.Address(agreed.VoterOf(o.ConsensusKey)), Height: height, Time: uint64(own.Slot), Power: o.Power,
		})
	}
	return nil
}
