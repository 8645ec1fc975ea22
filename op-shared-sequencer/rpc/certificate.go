package rpc

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/certify"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Certifier has a set's certificates. cometbft.Rotation implements it, and explains the methods.
type Certifier interface {
	Certified() (newest, sealed uint64, ok bool)
	Certificate(height uint64) (*client.Certificate, error)
	HandOver(epoch uint64) (*client.Certificate, error)
}

// Certificates are the sources of sharedseq_certificate.
type Certificates struct {
	Certifier
	Ledger *ledger.Ledger
	// HeightOf returns the height that a slot of the ledger ends with.
	HeightOf func(agreement []byte) (uint64, error)
	Engines  map[sequence.ChainID]engine.Engine
}

// maxSlotReads bounds the requests that have a whole slot in memory. Further ones wait.
const maxSlotReads = 2

// Kinds of the errors of sharedseq_certificate, besides client.KindPending.
const (
	kindMissing     = "missing"     // another operator may have it
	kindUncertified = "uncertified" // nobody has it
)

func noCertificate(kind, format string, args ...any) error {
	return &Error{Code: CodeUnavailable, Message: fmt.Sprintf(format, args...), Data: &ErrorData{Kind: kind}}
}

// Certificate is sharedseq_certificate: the operators' signatures of a height, which anybody can check.
//
//	params: [{"height" | "slot" | "bundleHash" | "txHash" and "chainId": …, "since": "0x0"}]
//	result: client.Certified
func (m *methods) Certificate(ctx context.Context, args client.CertificateArgs) (*client.Certified, error) {
	if err := args.Check(); err != nil {
		return nil, invalidParams("%v", err)
	}
	out, err := m.api.certified(ctx, args)
	if _, coded := errors.AsType[*Error](err); err != nil && !coded {
		return nil, toRPC(err)
	}
	return out, err
}

func (a *API) certified(ctx context.Context, args client.CertificateArgs) (out *client.Certified, err error) {
	from := a.cfg.Certificates
	if from == nil {
		return nil, noCertificate(kindUncertified, "this operator is alone, and signs no certificates: a set does, also a set of one")
	}
	newest, _, ok := from.Certified()
	switch {
	case !ok:
		return nil, noCertificate(kindUncertified, "the set is at protocol version 1, which has no certificates")
	case args.Height != nil:
		out, err = from.at(uint64(*args.Height))
	case args.Slot != nil || args.BundleHash != nil || args.TxHash != nil:
		out, err = a.certifiedSlot(ctx, args)
	default:
		out, err = from.at(max(newest, 1))
	}
	if err != nil || args.Since == nil || *args.Since >= out.Certificate.Signers.Epoch {
		return out, err
	}
	for epoch := *args.Since; epoch < out.Certificate.Signers.Epoch && len(out.HandOvers) < client.MaxHandOvers; epoch++ {
		c, err := from.HandOver(uint64(epoch))
		if errors.Is(err, certify.ErrMissing) {
			return nil, noCertificate(kindMissing, "this operator lacks the hand-over of epoch %d: ask another one", epoch)
		} else if err != nil {
			return nil, err
		}
		out.HandOvers = append(out.HandOvers, *c)
	}
	return out, nil
}

func (s *Certificates) at(height uint64) (*client.Certified, error) {
	if newest, _, _ := s.Certified(); height > newest {
		return nil, noCertificate(client.KindPending, "height %d gets its certificate when the next one is agreed on", height)
	}
	c, err := s.Certificate(height)
	if errors.Is(err, certify.ErrMissing) {
		return nil, noCertificate(kindMissing, "this operator has no certificate of height %d: it is pruned, before its snapshot, or of protocol version 1", height)
	} else if err != nil {
		return nil, err
	}
	return &client.Certified{Certificate: *c, HandOvers: []client.Certificate{}, Receipts: []client.ReceiptProof{}}, nil
}

// certifiedSlot returns the certificate that seals a slot, with the receipts that args asks for.
func (a *API) certifiedSlot(ctx context.Context, args client.CertificateArgs) (*client.Certified, error) {
	from := a.cfg.Certificates
	at, err := a.placeOf(ctx, args)
	if err != nil {
		return nil, err
	}
	slot, absent := at.slot, at.absent
	// Callers poll for this, so it costs them little.
	last, _, _ := from.Ledger.Last()
	if newest, sealed, _ := from.Certified(); slot == last && sealed > newest || slot > last && slot+1 >= a.pool.Slot() {
		return nil, noCertificate(client.KindPending, "slot %d has no certificate yet", slot)
	}
	select {
	case a.slotReads <- struct{}{}:
		defer func() { <-a.slotReads }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	record, err := from.recordAt(at)
	if errors.Is(err, ledger.ErrNotFound) {
		if slot > last {
			absent = client.KindPending
		}
		return nil, noCertificate(absent, "this operator's ledger does not have slot %d", slot)
	} else if err != nil {
		return nil, err
	}
	if len(record.Agreement) == 0 {
		return nil, noCertificate(kindUncertified, "slot %d was sequenced by an operator alone", slot)
	}
	height, err := from.HeightOf(record.Agreement)
	if err != nil {
		return nil, err
	}
	out, err := from.at(height)
	if err != nil || args.Slot != nil {
		return out, err
	}
	out.Receipts, err = certify.Prove(&out.Certificate.Statement, record.Subblocks, args, func(b *client.AgreedBlock) (types.Receipts, error) {
		return from.receipts(ctx, b)
	})
	switch {
	case errors.Is(err, engine.ErrNotFound): // the block may be on its way to the engine
		return nil, noCertificate(absent, "%v", err)
	case err != nil:
		return nil, noCertificate(kindMissing, "%v", err)
	case len(out.Receipts) == 0:
		return nil, noCertificate(absent, "it is not in the blocks that height %d seals for slot %d", height, slot)
	}
	return out, nil
}

// place is where the ledger has what a request asks for.
type place struct {
	slot   sequence.Slot
	blocks map[sequence.ChainID]uint64 // numbers of those with its transactions; empty if it asks for the slot
	absent string                      // the kind of error if it turns out not to be there
}

func (a *API) placeOf(ctx context.Context, args client.CertificateArgs) (place, error) {
	switch {
	case args.Slot != nil:
		return place{slot: sequence.Slot(*args.Slot), absent: kindMissing}, nil
	case args.TxHash != nil:
		return a.cfg.Certificates.find(ctx, sequence.ChainID(*args.ChainID), *args.TxHash)
	}
	a.awaitKnown(ctx, *args.BundleHash)
	s, err := (&methods{a}).statusOf(*args.BundleHash)
	switch {
	case err != nil:
		return place{}, err
	case s.State == bundlepool.Safe && s.Slot != nil:
		return placeOfBundle(s, kindMissing), nil
	case s.State == bundlepool.Executed && s.Slot != nil:
		return placeOfBundle(s, client.KindPending), nil
	case s.State == bundlepool.Pending:
		return place{}, noCertificate(client.KindPending, "bundle %s is pending", s.BundleHash)
	}
	return place{}, noCertificate(kindUncertified, "bundle %s is %s", s.BundleHash, s.State)
}

func placeOfBundle(s *BundleStatus, absent string) place {
	at := place{slot: sequence.Slot(*s.Slot), blocks: map[sequence.ChainID]uint64{}, absent: absent}
	for _, it := range s.Items {
		at.blocks[sequence.ChainID(it.ChainID)] = uint64(it.BlockNumber)
	}
	return at
}

// find returns the place of a transaction.
func (s *Certificates) find(ctx context.Context, chain sequence.ChainID, tx common.Hash) (place, error) {
	e, ok := s.Engines[chain]
	if !ok {
		return place{}, invalidParams("chain %s is not sequenced here", chain)
	}
	found, err := e.Find(ctx, []common.Hash{tx})
	switch {
	case err != nil:
		return place{}, noCertificate(kindMissing, "chain %s: %v", chain, err)
	case found[0].Block == 0: // the engine need not know one that is in an open block
		return place{}, noCertificate(client.KindPending, "no block of chain %s has transaction %s", chain, tx)
	}
	b, err := e.Block(ctx, found[0].Block)
	if err != nil {
		return place{}, noCertificate(kindMissing, "chain %s: %v", chain, err)
	}
	return place{slot: sequence.Slot(b.Time), blocks: map[sequence.ChainID]uint64{chain: found[0].Block}, absent: kindMissing}, nil
}

// recordAt returns the record that has a place's blocks. A slot's time does not name it: chains that catch up, as after a reorg,
// build that time again without the others.
func (s *Certificates) recordAt(at place) (*ledger.Record, error) {
	newest, err := s.Ledger.Get(at.slot)
	if err != nil {
		return nil, err
	}
	for _, o := range newest.Subblocks[0].Openings {
		if at.blocks[o.Chain] == o.ParentNumber+1 {
			return newest, nil
		}
	}
	for _, chain := range slices.Sorted(maps.Keys(at.blocks)) {
		parent, ok := s.Ledger.Ancestor(chain, at.blocks[chain]-1)
		if !ok {
			continue
		}
		r, err := s.Ledger.Following(chain, parent.Hash)
		if err != nil && !errors.Is(err, ledger.ErrNotFound) {
			return nil, err
		}
		if err == nil && r.Slot() == at.slot {
			return r, nil
		}
	}
	return newest, nil
}

func (s *Certificates) receipts(ctx context.Context, b *client.AgreedBlock) (types.Receipts, error) {
	e, ok := s.Engines[sequence.ChainID(b.ChainID)]
	if !ok {
		return nil, errors.New("the chain is not sequenced here")
	}
	hash := b.Hash
	if b.State == client.BlockDeferred {
		info, err := e.Block(ctx, uint64(b.Number))
		if err != nil {
			return nil, err
		}
		hash = info.Hash
	}
	return e.Receipts(ctx, hash)
}
