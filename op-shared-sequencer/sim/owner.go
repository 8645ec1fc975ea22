package sim

import (
	"errors"
	"io"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/params"

	"github.com/ethereum-optimism/optimism/op-node/rollup"
	"github.com/ethereum-optimism/optimism/op-node/rollup/derive"
	opengine "github.com/ethereum-optimism/optimism/op-node/rollup/engine"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// owner is the part of a plan in which the last chain's owner posts whatever derivation accepts, and never the agreed blocks.
// Nothing else goes wrong then, so the other chains have no excuse (neighbours.go).
type owner struct {
	chain   sequence.ChainID // 0: all owners are honest
	batches []postedBatch
	// pruned says that clients cannot replace more than prunedDepth blocks.
	pruned bool
}

const prunedDepth = 4

// postedBatch has empty blocks that keep their parent's L1 origin.
type postedBatch struct {
	parent eth.L2BlockRef
	last   uint64 // number of its last block
	source eth.L1BlockRef
}

func newOwnerSim(seed int64, trace io.Writer) *sim {
	v := drawVariety(seed)
	v.owner = true
	return drawSim(seed, trace, v)
}

// drawOwner comes before the chains are made.
func (s *sim) drawOwner() {
	p := &s.plan
	p.faults, p.chains = faults{}, 3
	p.l1Interval = pick[uint64](s, 4, 6)
	for i := range p.blockTimes {
		p.blockTimes[i] = pick[uint64](s, 1, 2)
	}
	p.storm, p.calm = 50*time.Second, 20*time.Second
	p.owner = owner{chain: 903, pruned: s.chance(30)}
	s.schedule(5*time.Second, nil, s.watchNeighbours)
	s.schedule(5*time.Second, nil, func() { s.probeNeighbours(0) })
	if s.chance(10) {
		s.count["owner: posts nothing"]++
		return
	}
	s.again(6000, 45_000, s.postBatch)
}

// postBatch keeps some of the blocks that are not safe, and adds others up to a time in the past or in the future.
func (s *sim) postBatch() {
	own := &s.plan.owner
	d := s.ops[0].drivers[own.chain]
	if d.derivedBatches < len(own.batches) {
		return
	}
	parent := d.head
	for depth := pick(s, 1, 3, 1000); depth > 0 && parent.Number > d.safe.Number; depth-- {
		parent, _ = d.ref(parent.ParentHash) // no engine fails in these runs
	}
	if d.head.Number-parent.Number > prunedDepth {
		s.count["owner: deep replacements"]++
	}
	end := max(uint64(int(s.slot())+pick(s, -30, -3, 0, 2, 5, 20, 300)), parent.Time+d.rollup.BlockTime)
	if end > uint64(s.slot())+d.rollup.BlockTime {
		s.count["owner: blocks ahead"]++
	}
	b := postedBatch{parent, parent.Number + (end-parent.Time)/d.rollup.BlockTime, s.l1.at(0, d.o.view.head()).BlockRef()}
	own.batches = append(own.batches, b)
	s.trace(nil, "the owner of chain %s posts blocks up to %d on %s", own.chain, b.last, parent)
}

// deriveBatch begins with the owner's next batch, if there is one.
func (d *driver) deriveBatch() {
	if batches := d.o.s.plan.owner.batches; !d.deriving && d.derivedBatches < len(batches) {
		d.deriving = true
		d.deriveBlock(batches[d.derivedBatches], batches[d.derivedBatches].parent)
	}
}

// deriveBlock builds a batch's blocks from the one on a parent, with the events of upstream's engine controller.
func (d *driver) deriveBlock(b postedBatch, parent eth.L2BlockRef) {
	s := d.o.s
	builder := derive.NewFetchingAttributesBuilder(d.rollup, params.SepoliaChainConfig, s.dependencySet(s.plan.owner.chain), d.o.view, d)
	attrs, err := builder.PreparePayloadAttributes(bg, parent, parent.L1Origin)
	if err != nil {
		s.fail("chain %s: attributes of a derived block on %s: %v", d.id, parent, err)
	}
	attrs.SuggestedFeeRecipient = common.Address{0xba, 0xd} // stands for transactions that no agreed block has
	derived := &derive.AttributesWithParent{Attributes: attrs, Parent: parent, DerivedFrom: b.source}
	d.on(opengine.BuildStartEvent{Attributes: derived})
	if s.plan.owner.pruned && d.head.Number > parent.Number+prunedDepth {
		d.failToGoBack(derived)
		return
	}
	d.o.after(s.between(2, 20), func() {
		if err := d.build(derived); err != nil {
			s.fail("chain %s: deriving a block on %s: %v", d.id, parent, err)
		}
		d.on(opengine.PayloadSuccessEvent{Ref: d.head, DerivedFrom: b.source})
		if d.head.Number < b.last {
			d.deriveBlock(b, d.head)
			return
		}
		d.safe, d.deriving = d.head, false
		d.derivedBatches++
		d.on(opengine.LocalSafeUpdateEvent{Ref: d.safe})
		d.forkchoice()
	})
}

// failToGoBack does what the end of a virtual node comes to: it starts on the old head, and reaches the batch again later.
func (d *driver) failToGoBack(derived *derive.AttributesWithParent) {
	d.o.s.count["owner: clients that cannot go back"]++
	err := errors.New("missing trie node")
	d.stranded = true
	d.on(opengine.BuildInvalidEvent{Attributes: derived, Err: err})
	d.on(rollup.ResetEvent{Err: err})
	d.o.after(d.o.s.between(3000, 8000), func() { d.deriving = false })
}

// build makes a derived block the head.
func (d *driver) build(derived *derive.AttributesWithParent) error {
	session, err := d.engine.Open(bg, derived.Parent.ID(), derived.Attributes)
	if err != nil {
		return err
	}
	env, err := session.Seal(bg)
	if err != nil {
		return err
	}
	hash := env.ExecutionPayload.BlockHash
	if err := errors.Join(d.engine.Import(bg, env), d.engine.SetHead(bg, hash, common.Hash{}, common.Hash{})); err != nil {
		return err
	}
	d.head, err = d.ref(hash)
	return err
}
