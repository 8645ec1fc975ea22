package sim

import (
	"fmt"

	"github.com/ethereum/go-ethereum/common"

	"github.com/ethereum-optimism/optimism/op-core/interop/messages"
	"github.com/ethereum-optimism/optimism/op-core/predeploys"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// checkEnd: once everything has been well for a while, all chains are up to date and the same at all honest operators.
func (s *sim) checkEnd() {
	var honest []*operator
	for _, o := range s.ops {
		if !o.up {
			s.fail("operator %d is down at the end", o.index)
		}
		if o.lies == nil {
			honest = append(honest, o)
		}
	}
	for _, id := range s.honestlyOwned() {
		s.checkHeads(id, honest, 2)
	}
	s.checkOwnedChain()
	s.checkMessages(honest[0])
	s.checkBundles(honest[0])
	s.checkAccepted()
	s.checkSubsidy(honest[0])
	s.checkDropped(honest[0])
	for _, o := range honest {
		s.checkExecutions(o)
	}
	s.checkFloods(honest[0])
	s.checkLaneStates()
}

// checkHeads: a chain is up to date at all operators, nobody has another block than the others, and no slot was skipped.
// It may be so many seconds behind.
func (s *sim) checkHeads(id sequence.ChainID, honest []*operator, behind uint64) {
	low, high := honest[0].drivers[id].head, honest[0].drivers[id].head
	for _, o := range honest {
		head := o.drivers[id].head
		if head.Number < low.Number {
			low = head
		}
		if head.Number > high.Number {
			high = head
		}
	}
	now := uint64(epoch.Unix()) + uint64(s.now.Seconds())
	if low.Time+behind+s.rollups[id].BlockTime < now {
		s.fail("chain %s is late: an operator's head is %s at %d, it is %d; %s", id, low, low.Time, now, s.state())
	}
	for _, o := range honest {
		ref, err := o.drivers[id].head, error(nil)
		for ref.Number > low.Number && err == nil {
			ref, err = o.drivers[id].ref(ref.ParentHash)
		}
		if err != nil || ref.Hash != low.Hash {
			s.fail("chain %s: one operator has %s, another %s (%v)", id, low, ref, err)
		}
	}
	if high.Time-uint64(epoch.Unix()) != high.Number*s.rollups[id].BlockTime {
		s.fail("chain %s: a slot was skipped below %s", id, high)
	}
}

// state describes all operators, for a failure.
func (s *sim) state() string {
	var out string
	for _, o := range s.ops {
		out += fmt.Sprintf("\n  operator %d: ", o.index)
		if !o.up {
			out += "is down"
			continue
		}
		out += fmt.Sprintf("height %d round %d", o.c.height, o.c.round())
		for _, id := range s.ids {
			out += fmt.Sprintf(", %s at %d %s", id, o.drivers[id].head.Number, o.drivers[id].head.Hash.TerminalString())
		}
		for _, st := range o.seq.Status() {
			if !st.Reason.Ready() {
				out += fmt.Sprintf("; %s waits: %s", st.Chain, st.Reason)
			}
		}
	}
	return out
}

// logPlace is where a log is.
type logPlace struct {
	chain  sequence.ChainID
	number uint64
	index  uint32
}

// initiated is what an executing message has to say of the log that it names.
type initiated struct {
	time    uint64
	payload common.Hash
	origin  common.Address
}

// checkMessages: every message that is executed was initiated in an earlier block, or earlier in the global order. All
// that is looked at are the blocks' logs.
func (s *sim) checkMessages(o *operator) {
	canonical := s.canonicalBlocks(o)
	seen := map[logPlace]initiated{}
	for _, a := range s.check.slots {
		logs := s.logsOf(o, a, canonical)
		for _, sub := range a.subs {
			for _, st := range sub.Steps {
				for _, raw := range st.Transactions {
					for _, l := range logs[txHash(raw)] {
						if l.Address == predeploys.CrossL2InboxAddr {
							s.checkExecuted(sub.Slot, st.Chain, l, seen)
						}
						seen[logPlace{st.Chain, l.number, uint32(l.Index)}] = initiated{l.time, payloadHash(l.Log), l.Address}
					}
				}
			}
		}
	}
}

// checkExecuted: the message that a log executes is among those that were seen.
func (s *sim) checkExecuted(slot sequence.Slot, chain sequence.ChainID, l *loggedAt, seen map[logPlace]initiated) {
	var m messages.Message
	if err := m.DecodeEvent(l.Topics, l.Data); err != nil {
		s.fail("slot %d: executing message: %v", slot, err)
	}
	from, _ := m.Identifier.ChainID.Uint64()
	if s.apart(sequence.ChainID(from), chain) {
		s.fail("slot %d: chain %s executes a message of another dependency set: %v", slot, chain, m.Identifier)
	}
	init, ok := seen[logPlace{sequence.ChainID(from), m.Identifier.BlockNumber, m.Identifier.LogIndex}]
	if !ok || init != (initiated{m.Identifier.Timestamp, m.PayloadHash, m.Identifier.Origin}) {
		s.fail("slot %d: chain %s executes a message that was not initiated before: %v", slot, chain, m.Identifier)
	}
	s.count["messages executed"]++
}

// canonicalBlocks are the blocks that an operator's drivers have, with the genesis blocks.
func (s *sim) canonicalBlocks(o *operator) map[common.Hash]bool {
	out := map[common.Hash]bool{}
	for _, id := range s.ids {
		out[s.rollups[id].Genesis.L2.Hash] = true
		for ref := o.drivers[id].head; ref.Number > 0; ref, _ = o.drivers[id].ref(ref.ParentHash) {
			out[ref.Hash] = true
		}
	}
	return out
}

// logsOf are the logs of an agreed slot's blocks, by transaction. Blocks that L1 took back have none. All others must be
// there, but for those of the newest heights, which may be on their way.
func (s *sim) logsOf(o *operator, a *agreedSlot, canonical map[common.Hash]bool) map[common.Hash][]*loggedAt {
	logs := map[common.Hash][]*loggedAt{}
	last := a.subs[len(a.subs)-1]
	for _, op := range a.subs[0].Openings {
		b := s.blockOn(o, op.Chain, op.ParentHash, last)
		if b == nil {
			takenBack := s.orphaned(a, op.Chain) || op.Chain == s.plan.owner.chain
			if a.height+1 < uint64(len(o.disk.decided)) && canonical[op.ParentHash] && !takenBack {
				s.fail("chain %s: the block on %s that was agreed on at height %d is lost; %s", op.Chain, op.Parent(), a.height, s.state())
			}
			continue
		}
		receipts, err := o.engines[op.Chain].Receipts(bg, b.BlockHash)
		if err != nil {
			s.fail("receipts of block %s of chain %s: %v", b.ID(), op.Chain, err)
		}
		for _, r := range receipts {
			for _, l := range r.Logs {
				logs[r.TxHash] = append(logs[r.TxHash], &loggedAt{l, uint64(b.BlockNumber), uint64(b.Timestamp)})
			}
		}
	}
	return logs
}

// blockOn is a chain's block of an agreed slot, nil if the operator's driver does not have it.
func (s *sim) blockOn(o *operator, id sequence.ChainID, parent common.Hash, last *sequence.Subblock) *eth.ExecutionPayload {
	ref := o.drivers[id].head
	for ; ref.Number > 0; ref, _ = o.drivers[id].ref(ref.ParentHash) {
		if ref.ParentHash == parent && ref.Time == uint64(last.Slot) {
			env, err := o.engines[id].Payload(bg, ref.Hash)
			if err != nil {
				s.fail("block %s of chain %s: %v", ref, id, err)
			}
			for _, seal := range last.Seals {
				if seal.Chain == id && !seal.Deferred() && seal.BlockHash != ref.Hash {
					return nil
				}
			}
			return env.ExecutionPayload
		}
	}
	return nil
}

// checkBundles: every bundle is on all its chains or on none.
func (s *sim) checkBundles(o *operator) {
	for _, b := range s.traffic.bundles {
		var on, off []sentTx
		for _, tx := range b.txs {
			if _, ok := o.engines[tx.chain].Includes(o.drivers[tx.chain].head.Hash, tx.hash); ok {
				on = append(on, tx)
			} else {
				off = append(off, tx)
			}
		}
		switch {
		case len(on) > 0 && len(off) > 0:
			s.fail("bundle %s: some of its transactions are in blocks (%v), others are not (%v)", b.hash, on, off)
		case len(on) > 0 && b.strays && b.envelope == nil:
			s.fail("bundle %s has sent a message to another dependency set", b.hash)
		case len(on) > 1 && s.apart(on[0].chain, on[1].chain):
			s.count["bundles executed over dependency sets"]++
		case len(on) > 0:
			s.count["bundles executed"]++
		default:
			s.count["bundles not executed"]++
		}
	}
}
