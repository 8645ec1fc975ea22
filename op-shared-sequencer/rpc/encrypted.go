package rpc

import (
	"context"
	"errors"
	"fmt"
	"math/big"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/envelope"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Lane has the encrypted bundles. lane.Lane implements it, and explains the methods.
type Lane interface {
	Key() (*lane.Key, *lane.State, error)
	Add(envelope []byte) (*envelope.Header, error)
	Status(bundle common.Hash) (bundlepool.Status, error)
}

// EncryptionKey is sharedseq_encryptionKey: the key that bundles are encrypted to.
//
//	params: []
//	result: client.EncryptionKey
func (m *methods) EncryptionKey(ctx context.Context) (*client.EncryptionKey, error) {
	k, s, err := m.api.cfg.Lane.Key()
	if err != nil {
		return nil, toRPC(err)
	}
	out := NewEncryptionKey(k, s)
	out.Slot, out.SlotSeconds = hexutil.Uint64(m.api.pool.Slot()), hexutil.Uint64(m.api.cfg.SlotSeconds)
	if m.api.cfg.Protocol != nil {
		out.Protocol = m.api.cfg.Protocol().Version
	}
	if l, ok := m.api.cfg.Lane.(interface{ Fees() *protocol.Fees }); ok {
		out.MinTips = m.api.minTips(l.Fees())
	}
	return out, nil
}

// minTips are the agreed ones, or those of a solo operator's engines.
func (a *API) minTips(fees *protocol.Fees) map[uint64]*hexutil.Big {
	if fees == nil {
		return nil
	}
	tips := map[uint64]*hexutil.Big{}
	for chain, wei := range fees.MinTips {
		tips[chain] = (*hexutil.Big)(new(big.Int).SetUint64(wei))
	}
	if fees.MinTips == nil && a.cfg.Tips != nil {
		for _, t := range a.cfg.Tips(a.cfg.Chains) {
			if t.Minimum.ToInt().Sign() > 0 {
				tips[uint64(t.ChainID)] = t.Minimum
			}
		}
	}
	return tips
}

// NewEncryptionKey describes a key of a state, without the slot.
func NewEncryptionKey(k *lane.Key, s *lane.State) *client.EncryptionKey {
	out := &client.EncryptionKey{
		Set: s.Set, Epoch: hexutil.Uint64(k.Epoch), PublicKey: k.Public(), Threshold: hexutil.Uint64(k.Threshold), Parts: hexutil.Uint64(len(k.Owners)),
		GraceSeconds: lane.Grace,
	}
	for _, h := range k.Holders {
		parts := hexutil.Uint64(len(h.Parts))
		out.Holders, out.Solo = append(out.Holders, client.KeyHolder{Address: k.Members[h.Member].Address, Parts: parts}), out.Solo || parts >= out.Threshold
	}
	return out
}

// SendEncryptedBundle is sharedseq_sendEncryptedBundle: it takes a bundle that gets its place before it is read. The same
// envelope may be sent again, and is tried once.
//
//	params: ["0x…"]           // envelope.Envelope, RLP
//	result: as sharedseq_sendBundle
func (m *methods) SendEncryptedBundle(ctx context.Context, data dataParam) (*SendResult, error) {
	if e, err := envelope.Decode(data); err == nil { // otherwise the lane says why not
		if err := reach(ctx, e.Chains...); err != nil {
			return nil, err
		}
	}
	h, err := m.api.cfg.Lane.Add(data)
	if err != nil && !errors.Is(err, lane.ErrKnown) {
		return nil, toRPC(err)
	}
	return &SendResult{BundleHash: h.Bundle, ExpirySlot: hexutil.Uint64(h.Expiry)}, nil
}

// unread explains why the pool does not know a bundle that has a status. It returns other errors as they are.
func (m *methods) unread(hash common.Hash, err error) error {
	if s, _ := m.api.cfg.Lane.Status(hash); s.Encrypted != nil && errors.Is(err, bundlepool.ErrUnknownBundle) {
		return fmt.Errorf("%w %s: it was sent encrypted, so it cannot be cancelled, nor read unless it is executed", bundlepool.ErrUnknownBundle, hash)
	}
	return err
}

func newEncrypted(e *bundlepool.Encrypted) *client.Encrypted {
	if e == nil {
		return nil
	}
	at := func(p sequence.Position) *client.Position {
		if p == (sequence.Position{}) {
			return nil
		}
		return &client.Position{Slot: hexutil.Uint64(p.Slot), Index: hexutil.Uint64(p.Index)}
	}
	return &client.Encrypted{Epoch: hexutil.Uint64(e.Epoch), Listed: at(e.Listed), Shared: at(e.Shared), Opened: at(e.Opened), Overtaken: e.Overtaken}
}
