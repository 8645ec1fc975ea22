package audit

import (
	"bytes"
	"maps"
	"math/big"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/holiman/uint256"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// blockAudit compares one chain's block of a slot with what was agreed on.
type blockAudit struct {
	*auditor
	record  *ledger.Record
	opening *sequence.Opening
	seal    *sequence.Seal
	at      func(subblock int) location
	last    int // index of the slot's last subblock

	payload   *eth.ExecutionPayloadEnvelope // nil: the block is not in the ledger
	baseFee   *big.Int                      // nil if there is no payload
	signer    types.Signer
	deposited map[common.Address]bool // the senders of the block's deposits

	raw     [][]byte          // the agreed transactions of the block, with its deposits
	txs     []Tx              // the same, without the deposits
	origin  []origin          // of each of txs
	rebates map[uint64]rebate // by the index in raw
}

// origin is the subblock that a transaction is from, and its place in the order of that subblock.
type origin struct {
	subblock int
	place    sequence.Place
}

// block audits the block that an opening of a slot begins.
func (a *auditor) block(r *ledger.Record, o *sequence.Opening, at func(subblock int) location) {
	b := &blockAudit{
		auditor: a, record: r, opening: o, at: at, last: len(r.Subblocks) - 1,
		signer: types.LatestSignerForChainID(o.Chain.ID().ToBig()), raw: slices.Clone(o.Deposits), deposited: map[common.Address]bool{}, rebates: map[uint64]rebate{},
	}
	for _, enc := range o.Deposits {
		if from, ok := depositor(b.signer, enc); ok {
			b.deposited[from] = true
		}
	}
	if head, ok := a.heads[o.Chain]; ok && head != o.ParentHash {
		a.report.Rebased++ // the chain went back, or derivation made blocks
	}
	b.seal = sealOf(r.Subblocks[b.last], o.Chain)
	if b.seal == nil {
		b.wrong(b.last, KindBlock, "the slot opens a block and does not seal it")
		return
	}
	b.findPayload()
	b.checkHeader()
	if b.emptied() {
		b.reportEmptied()
		return
	}
	b.checkSteps()
	b.checkContent()
	b.reportPatterns()
}

func (b *blockAudit) wrong(subblock int, kind, format string, args ...any) {
	b.auditor.wrong(b.at(subblock), b.opening.Chain, kind, format, args...)
}

// payloadOf looks for a chain's block in the slot's record, and then among the blocks made later.
func (a *auditor) payloadOf(r *ledger.Record, chain sequence.ChainID) *eth.ExecutionPayloadEnvelope {
	if env := r.Payloads[chain]; env != nil {
		return env
	}
	seal := sealOf(r.Subblocks[len(r.Subblocks)-1], chain)
	if seal == nil || seal.Deferred() || a.cfg.Payload == nil {
		return nil
	}
	env, _ := a.cfg.Payload(chain, seal.BlockHash)
	return env
}

func (b *blockAudit) findPayload() {
	chain := b.opening.Chain
	b.payload = b.payloadOf(b.record, chain)
	if b.payload == nil {
		b.report.Missing++
		delete(b.heads, chain)
		return
	}
	b.heads[chain] = b.payload.ExecutionPayload.BlockHash
	b.baseFee = (*uint256.Int)(&b.payload.ExecutionPayload.BaseFeePerGas).ToBig()
}

// checkHeader compares the block's hash with its content and its seal, and its header with its opening.
func (b *blockAudit) checkHeader() {
	if b.payload == nil {
		return
	}
	p := b.payload.ExecutionPayload
	if hash, ok := b.payload.CheckBlockHash(); !ok {
		b.wrong(b.last, KindBlock, "block %s has the hash %s", p.ID(), hash)
	}
	if !b.seal.Deferred() && b.seal.BlockHash != p.BlockHash {
		b.wrong(b.last, KindBlock, "block %s is in the ledger, %s was agreed on", p.ID(), b.seal.BlockHash)
	}
	if field := differentField(b.opening, b.record.Slot(), b.payload); field != "" {
		b.wrong(0, KindBlock, "block %s does not have the %s that was agreed on", p.ID(), field)
	}
}

// checkSteps collects the chain's transactions from the subblocks. It audits each fill, and
// compares the number of transactions with the result that each subblock states.
func (b *blockAudit) checkSteps() {
	for i, sub := range b.record.Subblocks {
		places, err := sub.Places() // auditor.subblock reports the error
		for j := range sub.Steps {
			if sub.Steps[j].Chain != b.opening.Chain {
				continue
			}
			from := origin{subblock: i}
			if err == nil {
				from.place = places[j]
			}
			if st := &sub.Steps[j]; st.Rebate() > 0 {
				b.rebates[uint64(len(b.raw))] = rebate{i, st.Rebate(), st.Bundle}
			}
			begin := len(b.txs)
			b.add(from, j, sub.Steps[j].Transactions)
			if err == nil && from.place == sequence.Fill {
				b.fill(b.at(i), b.txs[:begin], b.txs[begin:])
			}
		}
		// A deferred seal repeats the result of the subblock before.
		deferred := b.seal.Deferred() && i == b.last
		want := uint64(len(b.raw))
		res := resultOf(sub, b.opening.Chain)
		if res != nil && i == b.last && len(b.rebates) > 0 && res.Transactions == want+1 {
			want++ // the transaction with the refunds
		}
		if res == nil || (!deferred && res.Transactions != want) {
			b.wrong(i, KindResult, "the result is of %v, %d transactions come from the steps so far", res, len(b.raw))
		}
	}
	if b.opening.NoTxPool && len(b.txs) > 0 {
		b.wrong(b.origin[0].subblock, KindTransactions, "the block was opened for none, and has %d", len(b.txs))
	}
	b.report.Transactions += uint64(len(b.txs))
}

// add takes in the transactions of a step.
func (b *blockAudit) add(from origin, step int, encoded [][]byte) {
	for i, enc := range encoded {
		tx, err := b.decode(enc)
		if err != nil {
			b.wrong(from.subblock, KindTransactions, "transaction %d of step %d: %v", i, step, err)
		}
		b.raw, b.txs, b.origin = append(b.raw, enc), append(b.txs, tx), append(b.origin, from)
	}
}

// decode gives a transaction as rules see it. If it returns an error, the transaction may have no
// sender.
func (b *blockAudit) decode(enc []byte) (Tx, error) {
	tx := new(types.Transaction)
	if err := tx.UnmarshalBinary(enc); err != nil {
		return Tx{}, err
	}
	out := Tx{Hash: tx.Hash(), To: tx.To(), Call: len(tx.Data()) > 0, Arrived: b.cfg.Seen.Transaction(b.opening.Chain, tx.Hash())}
	var err error
	if out.From, err = types.Sender(b.signer, tx); err != nil {
		return out, err
	}
	for _, auth := range tx.SetCodeAuthorizations() {
		if by, err := auth.Authority(); err == nil {
			out.Bumps = append(out.Bumps, by)
		}
	}
	if b.baseFee != nil {
		if out.Tip, err = tx.EffectiveGasTip(b.baseFee); err != nil {
			return out, err
		}
	}
	return out, nil
}

// fill audits the transactions that a subblock has from the chain's pool. The others come before
// them in the block.
func (b *blockAudit) fill(at location, before, txs []Tx) {
	l := b.leader(&at.height)
	l.Fills++
	l.Transactions += uint64(len(txs))
	l.Arrival.add(inverted(txs, b.cfg.Tolerance))
	if b.rule == nil {
		return
	}
	f := &Fill{Chain: b.opening.Chain, Txs: txs, Before: maps.Clone(b.deposited)}
	for i := range before {
		f.Before[before[i].From] = true
	}
	for _, list := range [][]Tx{before, txs} {
		for i := range list {
			for _, bumped := range list[i].Bumps {
				f.Before[bumped] = true
			}
		}
	}
	found := b.rule.Check(f)
	l.OutOfOrder += uint64(len(found))
	if len(found) > 0 && b.rule.Proves() {
		d := found[0]
		b.wrong(at.subblock, KindOrder, "%d of %d transactions of the fill are not in the order %s: %s of %s comes before %s of %s, and %s",
			len(found), len(txs), b.rule.Name(), d.Tx.Hash, d.Tx.From, d.Before.Hash, d.Before.From, d.Reason)
	}
}

// checkContent compares the block's transactions, gas and receipts with the subblocks'.
func (b *blockAudit) checkContent() {
	if b.payload == nil {
		return
	}
	p := b.payload.ExecutionPayload
	if !slices.EqualFunc(b.splitRefunds(p.Transactions), b.raw, func(x eth.Data, y []byte) bool { return bytes.Equal(x, y) }) {
		b.wrong(b.last, KindTransactions, "block %s has other transactions than the subblocks", p.ID())
	}
	if res := resultOf(b.record.Subblocks[b.last], b.opening.Chain); res != nil && !b.seal.Deferred() &&
		(res.GasUsed != uint64(p.GasUsed) || res.ReceiptsRoot != common.Hash(p.ReceiptsRoot)) {
		b.wrong(b.last, KindResult, "block %s used %d gas with receipts %s, agreed on were %d and %s", p.ID(), p.GasUsed, p.ReceiptsRoot, res.GasUsed, res.ReceiptsRoot)
	}
}

// reportPatterns counts a pattern for the leader whose subblock has the middle transaction.
func (b *blockAudit) reportPatterns() {
	for _, p := range patterns(b.txs) {
		led := b.at(b.origin[p.at[1]].subblock).height
		b.leader(&led).Patterns++
		b.report.PatternCount++
		if b.report.PatternCount > maxListed {
			continue
		}
		f := Found{
			Slot: b.record.Slot(), Chain: b.opening.Chain, Block: b.seal.Number, Leader: led.Leader, Name: led.Name,
			Contract: p.Contract, Around: p.Around, Between: p.Between,
		}
		for k, i := range p.at {
			f.Txs[k], f.Places[k] = b.txs[i].Hash, b.origin[i].place.String()
		}
		b.report.Patterns = append(b.report.Patterns, f)
	}
}

// differentField names a field of the block that differs from its opening, or is "".
func differentField(o *sequence.Opening, slot sequence.Slot, env *eth.ExecutionPayloadEnvelope) string {
	p := env.ExecutionPayload
	switch {
	case p.ParentHash != o.ParentHash || uint64(p.BlockNumber) != o.ParentNumber+1:
		return "parent"
	case uint64(p.Timestamp) != uint64(slot):
		return "timestamp"
	case common.Hash(p.PrevRandao) != o.PrevRandao:
		return "randao"
	case p.FeeRecipient != o.FeeRecipient:
		return "fee recipient"
	case env.ParentBeaconBlockRoot == nil || *env.ParentBeaconBlockRoot != o.ParentBeaconRoot:
		return "beacon root"
	case uint64(p.GasLimit) != o.GasLimit:
		return "gas limit"
	}
	return ""
}

func sealOf(sub *sequence.Subblock, chain sequence.ChainID) *sequence.Seal {
	i := slices.IndexFunc(sub.Seals, func(s sequence.Seal) bool { return s.Chain == chain })
	if i < 0 {
		return nil
	}
	return &sub.Seals[i]
}

func resultOf(sub *sequence.Subblock, chain sequence.ChainID) *sequence.Result {
	i := slices.IndexFunc(sub.Results, func(r sequence.Result) bool { return r.Chain == chain })
	if i < 0 {
		return nil
	}
	return &sub.Results[i]
}

// depositor is the sender of a deposit. A deposit raises the nonce of its sender.
func depositor(signer types.Signer, enc []byte) (common.Address, bool) {
	tx := new(types.Transaction)
	if tx.UnmarshalBinary(enc) != nil || !tx.IsDepositTx() {
		return common.Address{}, false
	}
	from, err := types.Sender(signer, tx)
	return from, err == nil
}
