package sequencer

import (
	"bytes"
	"context"
	"iter"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-node/rollup/derive"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// deliveries are the blocks that a driver received and has not taken back.
type deliveries struct {
	mu       sync.Mutex
	byNumber map[uint64]common.Hash
	count    int // of all, with those taken back
}

// cut drops the blocks above a head that the driver went back to.
func (d *deliveries) cut(head uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for n := range d.byNumber {
		if n > head {
			delete(d.byNumber, n)
		}
	}
}

func (d *deliveries) add(t *testing.T, ref eth.L2BlockRef) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.byNumber == nil {
		d.byNumber = map[uint64]common.Hash{}
	}
	if was, ok := d.byNumber[ref.Number]; ok && was != ref.Hash {
		t.Errorf("two blocks %d were delivered without a reset between: %s and %s", ref.Number, was, ref.Hash)
	}
	d.byNumber[ref.Number] = ref.Hash
	d.count++
}

func (d *deliveries) total() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.count
}

// checkedController is the driver's engine controller, and checks what the sequencer delivers.
type checkedController struct{ n *driverNode }

func (k *checkedController) UnsafeL2HeadSeen() eth.L2BlockRef { return k.n.ec.UnsafeL2HeadSeen() }

func (k *checkedController) RequestForkchoiceUpdate(ctx context.Context) {
	k.n.ec.RequestForkchoiceUpdate(ctx)
}

func (k *checkedController) ProcessPayload(ctx context.Context, env *eth.ExecutionPayloadEnvelope, ref eth.L2BlockRef, started time.Time) error {
	if delay, _ := k.n.ailment.Load().(ailment); delay != nil {
		time.Sleep(delay())
	}
	c := k.n.c
	t := c.w.t
	p := env.ExecutionPayload
	if _, err := c.w.ledger.Payload(c.id, ref.Hash); err != nil && !c.w.ledger.Builds(c.id, p.ParentHash) {
		t.Errorf("chain %s: block %s is delivered and not in the ledger: %v", c.id, ref, err)
	}
	if _, ok := env.CheckBlockHash(); !ok || p.ID() != ref.ID() {
		t.Errorf("chain %s: block %s is delivered as %s", c.id, p.ID(), ref)
	}
	err := k.n.ec.ProcessPayload(ctx, env, ref, started)
	if err == nil {
		c.delivered.add(t, ref)
	}
	return err
}

// checkedLedger is the ledger, and checks what is agreed.
type checkedLedger struct {
	*ledger.Ledger
	w    *world
	read int // records that Slots has yielded
}

var _ Ledger = (*checkedLedger)(nil)

func (l *checkedLedger) Slots(from sequence.Slot) iter.Seq2[*ledger.Record, error] {
	return func(yield func(*ledger.Record, error) bool) {
		l.Ledger.Slots(from)(func(r *ledger.Record, err error) bool {
			l.read++
			return yield(r, err)
		})
	}
}

func (l *checkedLedger) Append(ctx context.Context, r *ledger.Record) error {
	if l.w.onDisk != nil {
		l.w.onDisk("ledger")
	}
	if l.w.unchecked {
		return l.Ledger.Append(ctx, r)
	}
	l.checkSteps(r)
	l.checkReplaced(r)
	l.w.mu.Lock()
	err := l.w.appendErr
	l.w.mu.Unlock()
	if err == nil {
		err = l.Ledger.Append(ctx, r)
	}
	if err == nil {
		l.w.mu.Lock()
		l.w.agreed = append(l.w.agreed, r)
		l.w.mu.Unlock()
	}
	return err
}

// checkSteps: a slot's blocks hold what its steps say, and the steps of a bundle are consecutive.
func (l *checkedLedger) checkSteps(r *ledger.Record) {
	t := l.w.t
	var steps []sequence.Step
	for _, sub := range r.Subblocks {
		steps = append(steps, sub.Steps...)
	}
	want := map[chainID][]eth.Data{}
	for _, o := range r.Subblocks[0].Openings {
		for _, raw := range o.Deposits {
			want[o.Chain] = append(want[o.Chain], raw)
		}
	}
	seen, last := map[common.Hash]bool{}, common.Hash{}
	for _, st := range steps {
		if st.Bundle != last && st.Bundle != (common.Hash{}) {
			require.False(t, seen[st.Bundle], "slot %d: steps of bundle %s are apart", r.Slot(), st.Bundle)
			seen[st.Bundle] = true
		}
		last = st.Bundle
		for _, raw := range st.Transactions {
			want[st.Chain] = append(want[st.Chain], raw)
		}
	}
	for c, env := range r.Payloads {
		if slices.ContainsFunc(want[c], func(raw eth.Data) bool { return bytes.Equal(raw, l.w.chain(c).refused) }) {
			want[c] = want[c][:len(r.Subblocks[0].Opening(c).Deposits)]
		}
		require.Equal(t, want[c], sequence.WithoutPostExec(env.ExecutionPayload.Transactions), "slot %d chain %s", r.Slot(), c)
	}
	if l.w.rotation == nil { // with others, an operator may follow without a block of its own
		deferred := 0 // of chains that got into trouble during the slot
		for _, seal := range r.Subblocks[len(r.Subblocks)-1].Seals {
			if seal.Deferred() {
				deferred++
			}
		}
		require.Len(t, want, len(r.Payloads)+deferred)
	}
}

// checkReplaced: an agreed block is only replaced if its L1 origin, or that of a block below it, is gone.
func (l *checkedLedger) checkReplaced(r *ledger.Record) {
	agreed := l.w.records()
	for id, env := range r.Payloads {
		c := l.w.chain(id)
		c.mu.Lock()
		replaces := c.replaces
		c.mu.Unlock()
		if replaces {
			continue
		}
		p := env.ExecutionPayload
		for i := len(agreed) - 1; i >= 0; i-- {
			old, ok := agreed[i].Payloads[id]
			if !ok || old.ExecutionPayload.BlockNumber != p.BlockNumber {
				continue
			}
			if old.ExecutionPayload.BlockHash != p.BlockHash && !c.orphaned(old, agreed[:i+1]) {
				l.w.t.Errorf("chain %s: agreed block %s is replaced by %s, although its L1 origins are canonical", id, old.ExecutionPayload.ID(), p.ID())
			}
			break
		}
	}
}

// orphaned says whether the L1 origin of an agreed block, or of one below it, is gone.
func (c *testChain) orphaned(env *eth.ExecutionPayloadEnvelope, agreed []*ledger.Record) bool {
	for i := len(agreed) - 1; i >= 0; i-- {
		b, ok := agreed[i].Payloads[c.id]
		if !ok || b.ExecutionPayload.BlockHash != env.ExecutionPayload.BlockHash {
			continue
		}
		ref, err := derive.PayloadToBlockRef(c.rollup, b.ExecutionPayload)
		require.NoError(c.w.t, err)
		if !c.w.l1.canonical(ref.L1Origin) {
			return true
		}
		env = &eth.ExecutionPayloadEnvelope{ExecutionPayload: &eth.ExecutionPayload{BlockHash: ref.ParentHash}}
	}
	return false
}
