package statuspage

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/crypto"

	"github.com/ethereum-optimism/optimism/op-core/interop/messages"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
)

// Bounds for one subblock.
const (
	maxMessages = 64
	maxTried    = 64
)

// slotAt returns the slot with a number, and adds it if it is not there. It returns nil if the number is
// below that of all slots.
func (p *Page) slotAt(number uint64) *slot {
	i, found := slices.BinarySearchFunc(p.slots, number, func(s *slot, n uint64) int { return cmp.Compare(s.Slot, n) })
	if found {
		return p.slots[i]
	}
	if i == 0 && len(p.slots) >= p.cfg.Slots {
		return nil
	}
	s := &slot{Slot: number, Subblocks: []*subblock{}, Blocks: map[string]block{}}
	p.slots = slices.Insert(p.slots, i, s)
	if len(p.slots) > p.cfg.Slots {
		p.slots = slices.Delete(p.slots, 0, 1)
	}
	return s
}

func (p *Page) changedSlot(s *slot) { s.version, s.encoded = p.touch(), nil }

// committed adds a subblock. The caller holds mu.
func (p *Page) committed(c *slots.Committed) {
	p.lastCommit = c.At
	sub := c.Subblock
	s := p.slotAt(uint64(sub.Slot))
	if s == nil {
		return
	}
	n := &subblock{
		Height: c.Agreed.Height, Index: sub.Index, Hash: c.Hash, Last: sub.Last(), Leader: c.Agreed.Leader, Led: c.Led,
		Round: c.Agreed.Round, At: c.At.UnixMilli(), Steps: len(sub.Steps), Txs: map[string]int{}, Unread: c.Results == nil && len(sub.Steps) > 0,
	}
	for _, r := range sub.Results {
		n.Txs[r.Chain.String()] = 0
	}
	for _, st := range sub.Steps {
		n.Txs[st.Chain.String()] += len(st.Transactions)
	}
	n.Messages = executed(c)
	n.Bundles, n.Failed = bundlesOf(sub), failed(c)
	if sub.Lane != nil {
		n.Listed = len(sub.Lane.Listed)
	}
	if sub.Index == 0 {
		p.openSlot(s, n)
	}
	s.Subblocks = append(s.Subblocks, n)
	for _, seal := range sub.Seals {
		i := slices.IndexFunc(sub.Results, func(r sequence.Result) bool { return r.Chain == seal.Chain })
		b := block{Number: seal.Number, Txs: int(sub.Results[i].Transactions), Gas: sub.Results[i].GasUsed}
		if !seal.Deferred() {
			b.Hash = seal.BlockHash.Hex()
		}
		s.Blocks[seal.Chain.String()] = b
	}
	s.Sealed = s.Sealed || sub.Last()
	s.Executed, s.Failed = s.Executed+len(n.Bundles), s.Failed+n.Failed
	for _, b := range n.Bundles {
		p.recordBundle(b, s.Slot)
	}
	p.changedSlot(s)
	p.reportMissed(c.Agreed, s.Slot)
}

// openSlot prepares a slot for its first subblock. The slot may be there already. Chains that were in it
// before had their blocks taken back. Other chains catch up, in a slot that the others have passed.
func (p *Page) openSlot(s *slot, n *subblock) {
	kept := s.Subblocks[:0]
	for _, old := range s.Subblocks {
		if !n.shares(old) {
			kept = append(kept, old)
			continue
		}
		s.Executed, s.Failed = s.Executed-len(old.Bundles), s.Failed-old.Failed
	}
	if len(kept) < len(s.Subblocks) {
		s.Again++
		s.Sealed = len(kept) > 0
		s.Late, s.Costs = nil, nil
		s.Overdue = false
		p.reportFault(fault{Kind: "again", Level: warn, Slot: s.Slot, Text: fmt.Sprintf("Slot %d was rebuilt after a reorg", s.Slot)}, "")
	}
	s.Subblocks = kept
	for id := range n.Txs {
		delete(s.Blocks, id)
	}
	s.Absent = map[string]string{}
	if p.status == nil {
		return
	}
	for _, c := range p.status.Chains {
		if !n.has(c.ID) && !slices.ContainsFunc(s.Subblocks, func(old *subblock) bool { return old.has(c.ID) }) {
			s.Absent[c.ID] = c.Reason
		}
	}
}

// has says whether a chain is in the subblock's slot.
func (n *subblock) has(chain string) bool {
	_, ok := n.Txs[chain]
	return ok
}

// shares says whether a chain is in the slots of both subblocks.
func (n *subblock) shares(other *subblock) bool {
	for id := range n.Txs {
		if other.has(id) {
			return true
		}
	}
	return false
}

// reportMissed reports the leaders that did not deliver.
func (p *Page) reportMissed(a rotation.Agreed, slot uint64) {
	if p.starting() {
		return
	}
	for _, o := range a.Missed {
		p.reportFault(fault{
			Kind: "round", Level: warn, Slot: slot, Height: a.Height, Operator: &o,
			Text: p.name(o) + " missed its turn; " + p.name(a.Leader) + " took over",
		}, o.Hex())
	}
}

// executed returns the messages that a subblock's transactions executed.
func executed(c *slots.Committed) []message {
	count := map[message]int{}
	var order []message
	for i, st := range c.Subblock.Steps {
		if i >= len(c.Results) {
			break
		}
		for _, r := range c.Results[i] {
			for _, l := range r.Logs {
				m, err := messages.DecodeExecutingMessageLog(l)
				if err != nil || m == nil {
					continue
				}
				arc := message{From: m.ChainID.String(), FromSlot: m.Timestamp, To: st.Chain.String()}
				if count[arc] == 0 {
					if len(order) == maxMessages {
						continue
					}
					order = append(order, arc)
				}
				count[arc]++
			}
		}
	}
	for i := range order {
		order[i].Count = count[order[i]]
	}
	return order
}

// bundlesOf returns the bundles that a subblock executed. The page names no others: who has the hash of one can read its status.
func bundlesOf(sub *sequence.Subblock) []tried {
	var out []tried
	decrypted := sub.Decrypted()
	for run := range sub.Bundles() {
		chains := map[sequence.ChainID]bool{}
		for _, st := range run {
			chains[st.Chain] = true
		}
		out = append(out, tried{Hash: run[0].Bundle, Fate: "executed", Chains: names(chains), Encrypted: decrypted > 0})
		if b := sequence.BundleOf(run); bundlepool.IsWalletTx(b) {
			out[len(out)-1].Transaction = crypto.Keccak256Hash(b.Items[0].Transaction)
		}
		decrypted -= len(run)
	}
	return out[:min(len(out), maxTried)]
}

// failed counts the bundles that failed in a turn of this operator.
func failed(c *slots.Committed) (n int) {
	for _, t := range c.Tried {
		if t.Outcome.Result.Failed != nil && t.Outcome.Kind != bundlepool.Retry {
			n++
		}
	}
	return n
}

func names(chains map[sequence.ChainID]bool) []string {
	out := []string{}
	for _, id := range slices.Sorted(maps.Keys(chains)) {
		out = append(out, id.String())
	}
	return out
}

// recordBundle adds a bundle to the newest ones.
func (p *Page) recordBundle(t tried, slot uint64) {
	p.bundles = slices.DeleteFunc(p.bundles, func(b *bundle) bool { return b.Hash == t.Hash })
	p.bundles = append(p.bundles, &bundle{tried: t, Slot: slot, version: p.touch()})
	if len(p.bundles) > p.cfg.Bundles {
		p.bundles = slices.Delete(p.bundles, 0, 1)
	}
}

// overdue is how late a slot may be handed over before the page marks it. The alert SlotsLate has the same limit.
const overdue = time.Second

// sealed adds the report of a slot. The caller holds mu.
func (p *Page) sealed(r *slots.Report) {
	s := p.slotAt(uint64(r.Slot))
	if s == nil {
		return
	}
	late := r.Late.Microseconds()
	s.Sealed, s.Late = true, &late
	p.onTime = r.Late <= overdue
	s.Overdue = !p.onTime && !p.starting()
	s.Costs = map[string]int64{
		"attributes": r.Attributes.Microseconds(), "open": r.Open.Microseconds(), "fill": r.Fill.Microseconds(),
		"bundles": r.Bundles.Microseconds(), "seal": r.Seal.Microseconds(), "verify": r.Verify.Microseconds(),
		"log": r.Log.Microseconds(), "handOver": r.HandOver.Microseconds(), "index": r.Index.Microseconds(),
	}
	for _, b := range r.Blocks {
		s.Blocks[b.Chain.String()] = block{Number: b.Ref.Number, Hash: b.Ref.Hash.Hex(), Txs: b.Transactions, Gas: b.GasUsed}
	}
	p.changedSlot(s)
}
