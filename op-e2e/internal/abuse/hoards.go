package abuse

import (
	"context"
	"math/big"
	"time"

	"github.com/ethereum/go-ethereum/accounts"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
)

const (
	// gap is a nonce that no stranger reaches.
	gap = 1000
	// The sizes of inputs, each just below a limit: that of a request which needs no allowance, of an envelope, and of a bundle
	// which needs none.
	callBytes, envelopeBytes, bundleBytes = 39_000, 30_000, 3_800
	// longWait is nearly the most seconds that a bundle may wait.
	longWait = 500
)

// hoards never run, so they never pay. No allowance covers them: only the limits of pools and tables bound what a process keeps.
var hoards = []abuse{
	{"calls behind a few senders' gaps", func(ctx context.Context, s stranger) error {
		const each = 4
		for i := range uint64(each) {
			tx := s.bulky(callBytes)
			tx.Nonce = gap + each*s.turn + i
			s.send(ctx, s.gateway(), s.regular, tx)
		}
		return nil
	}},
	{"calls below the base fee", func(ctx context.Context, s stranger) error {
		tx := s.bulky(callBytes)
		tx.Nonce = s.turn / strangers
		for _, wei := range []int64{100, 200} { // the second replaces the first
			tx.Tip, tx.FeeCap = big.NewInt(wei), big.NewInt(wei)
			s.send(ctx, s.node.Engines[s.chain], s.Account, tx)
		}
		return nil
	}},
	{"remote calls behind gaps", func(ctx context.Context, s stranger) error {
		tx := devnet.There(s.chain, devnet.Tx{Chain: s.other, Nonce: gap + s.turn, To: s.Address, Data: make([]byte, bundleBytes-256)})
		s.send(ctx, s.gateway(), s.Account, tx)
		return nil
	}},
	{"envelopes behind gaps", func(ctx context.Context, s stranger) error {
		args := s.behindGap(s.Account, envelopeBytes)
		args.ExpirySlot = (*hexutil.Uint64)(&s.expiry)
		_, _ = devnet.SendEncrypted(ctx, s.operator, args, s.Account)
		return nil
	}},
	{"bundles for a far slot", func(ctx context.Context, s stranger) error {
		_, _ = s.operator.SendBundle(ctx, s.forFarSlot(s.Account))
		return nil
	}},
	{"abandoned filters", func(ctx context.Context, s stranger) error {
		const each, addresses = 4, 1000 // op-geth takes no more in one filter
		criteria := map[string]any{"address": make([]common.Address, addresses)}
		for range each {
			s.call(ctx, s.gateway(), "eth_newFilter", criteria)
		}
		return nil
	}},
	{"cancelled bundles of keys without ether", func(ctx context.Context, s stranger) error {
		key := devnet.MustFresh()
		if sent, err := s.operator.SendBundle(ctx, s.forFarSlot(key)); err == nil {
			signature := must.Get(crypto.Sign(accounts.TextHash([]byte(client.CancelText(sent.BundleHash))), key.Key))
			_, _ = s.operator.CancelBundle(ctx, sent.BundleHash, signature)
		}
		return nil
	}},
}

// bulky calls a contract that accepts any input. The gateway gives such a call to the mempool, even far behind a gap.
func (s stranger) bulky(bytes int) devnet.Tx {
	return devnet.Tx{Chain: s.chain, To: s.sink, Data: make([]byte, bytes), Gas: 50_000 + 10*uint64(bytes)}
}

// behindGap is a bundle with a bulky call.
func (s stranger) behindGap(from devnet.Account, bytes int) rpc.BundleArgs {
	tx := s.bulky(bytes)
	tx.Nonce = gap + s.turn
	raw := must.Get(must.Get(from.Sign(tx)).MarshalBinary())
	return rpc.BundleArgs{Items: []rpc.ItemArgs{{ChainID: (*hexutil.Uint64)(&s.chain), Tx: raw}}}
}

// forFarSlot is a small bundle that no leader tries, and so none ends, until its last slot.
func (s stranger) forFarSlot(from devnet.Account) rpc.BundleArgs {
	args := s.behindGap(from, bundleBytes)
	last := hexutil.Uint64(time.Now().Unix() + longWait)
	args.FirstSlot, args.ExpirySlot = &last, &last
	return args
}

func (s stranger) send(ctx context.Context, url string, from devnet.Account, tx devnet.Tx) {
	s.call(ctx, url, "eth_sendRawTransaction", hexutil.Bytes(must.Get(must.Get(from.Sign(tx)).MarshalBinary())))
}
