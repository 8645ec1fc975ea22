package wallet

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	gethrpc "github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ethrpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/txsize"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// The RPC server serves every exported method of these types, and no others: what wallets need. Logs and receipts of the
// bundle appear once it has run.
type (
	ethMethods struct {
		*server
		ethrpc.Eth
	}
	sessionMethods struct{ *server }
)

type param = ethrpc.Param

func (s *server) chain(id sequence.ChainID) ethrpc.Chain {
	return ethrpc.Chain{ID: id, RPC: s.Chains[id], Searches: s.searches, Tips: s.Tips, Log: s.Log}
}

// here is the chain whose RPC a request came to.
func (s *server) here(ctx context.Context) ethrpc.Chain { return s.chain(at(ctx).chain) }

func (m *ethMethods) GetTransactionReceipt(ctx context.Context, hash param) (json.RawMessage, error) {
	return m.here(ctx).Read(ctx, "eth_getTransactionReceipt", hash)
}

// GetTransactionByHash also finds the bundle's transactions: ethers waits for one that it has sent to be found.
func (m *ethMethods) GetTransactionByHash(ctx context.Context, hash common.Hash) (json.RawMessage, error) {
	items, _ := m.sessions.items(at(ctx).secret)
	for _, it := range items {
		if it.tx != nil && it.chain == at(ctx).chain && it.tx.Hash() == hash {
			known, err := m.here(ctx).Read(ctx, "eth_getTransactionByHash", hash)
			if err != nil || string(known) != "null" {
				return known, err
			}
			return ethrpc.Pending(it.from, it.tx)
		}
	}
	return m.here(ctx).Read(ctx, "eth_getTransactionByHash", hash)
}

// next is the nonce of an account's next transaction on this chain: after those in the pool and in the bundle.
func (s *server) next(ctx context.Context, account common.Address) (uint64, error) {
	p := at(ctx)
	next, err := s.chain(p.chain).Nonce(ctx, account, "pending")
	items, _ := s.sessions.items(p.secret)
	for _, it := range items {
		if it.tx != nil && it.chain == p.chain {
			next = ethrpc.NonceAfter(it.from, it.tx, account, next)
		}
	}
	return next, err
}

// waiting returns what the session holds, unless it has run: then the chains have it. It runs as a whole, so one
// transaction tells.
func (s *server) waiting(ctx context.Context) ([]item, error) {
	items, err := s.sessions.items(at(ctx).secret)
	if err != nil {
		return nil, nil //nolint:nilerr // the wallet has this RPC also while the app makes no bundle
	}
	for _, it := range items {
		if it.tx == nil {
			continue
		}
		n, err := s.chain(it.chain).Nonce(ctx, it.from, "latest")
		if err != nil || it.tx.Nonce() < n {
			return nil, err
		}
		break
	}
	return items, nil
}

// GetTransactionCount counts the bundle's transactions for the tag pending only. Wallets take one whose nonce is
// below that of latest, and which has no receipt, for dropped.
func (m *ethMethods) GetTransactionCount(ctx context.Context, account common.Address, block param) (any, error) {
	if !ethrpc.Names(block, gethrpc.PendingBlockNumber) {
		return m.here(ctx).Read(ctx, "eth_getTransactionCount", account, block)
	}
	next, err := m.next(ctx, account)
	return hexutil.Uint64(next), err
}

// SendRawTransaction puts a transaction into the bundle. It is never sent alone.
func (m *ethMethods) SendRawTransaction(ctx context.Context, data hexutil.Bytes) (hash common.Hash, _ error) {
	p, tx := at(ctx), new(types.Transaction)
	if err := tx.UnmarshalBinary(data); err != nil {
		return hash, &rpc.Error{Code: rpc.CodeInvalidParams, Message: fmt.Sprintf("not a signed transaction: %v", err)}
	}
	if err := txsize.Check(tx); err != nil {
		return hash, ethrpc.Invalid("the transaction is refused: %v", err)
	}
	from, err := types.Sender(signer(p.chain), tx)
	if err != nil {
		return hash, &rpc.Error{Code: rpc.CodeInvalidParams, Message: fmt.Sprintf("the transaction is not signed for chain %s: %v", p.chain, err)}
	}
	if err := m.checkNonce(ctx, from, tx.Nonce()); err != nil {
		return hash, err
	}
	return tx.Hash(), m.add(ctx, item{p.chain, tx, from})
}

// checkNonce refuses a transaction that cannot run in the bundle. Wallets know the beginnings of these errors, which are
// op-geth's.
func (s *server) checkNonce(ctx context.Context, from common.Address, nonce uint64) error {
	used, err := s.here(ctx).Nonce(ctx, from, "latest")
	if err != nil {
		return err
	}
	if nonce < used {
		return fmt.Errorf("nonce too low: next nonce %d, tx nonce %d", used, nonce)
	}
	next, err := s.next(ctx, from)
	if err != nil {
		return err
	}
	if nonce > next {
		return fmt.Errorf("nonce too high: next nonce %d, tx nonce %d: the wallet waits for a transaction that neither the chain nor this bundle has, so cancel that in the wallet", next, nonce)
	}
	return nil
}

// add puts an item into the session's bundle, if that has not run yet.
func (s *server) add(ctx context.Context, it item) error {
	held, err := s.sessions.items(at(ctx).secret)
	if err != nil {
		return err
	}
	left, err := s.waiting(ctx)
	if err != nil {
		return err
	}
	if len(left) < len(held) {
		return errClosed
	}
	return s.sessions.add(at(ctx).secret, it, func(items []item) error {
		b, err := bundle(items, s.Pool.Slot()+60) // as if it were sent now
		if err != nil {
			return err
		}
		_, err = s.Pool.Check(b)
		return err
	})
}

// Open is session_open: it begins a new, empty bundle.
func (m *sessionMethods) Open(ctx context.Context) error {
	return m.sessions.open(at(ctx).secret, gethrpc.PeerInfoFromContext(ctx).RemoteAddr)
}

// Relay is session_relay: it adds a step that executes, on this chain, the messages that were sent to it so far.
func (m *sessionMethods) Relay(ctx context.Context) error {
	return m.add(ctx, item{chain: at(ctx).chain})
}

// Items is session_items: the bundle's items so far, as sharedseq_sendBundle takes them.
func (m *sessionMethods) Items(ctx context.Context) ([]rpc.ItemArgs, error) {
	items, err := m.sessions.items(at(ctx).secret)
	if err != nil {
		return nil, err
	}
	b, err := bundle(items, 0)
	if err != nil {
		return nil, err
	}
	out := []rpc.ItemArgs{}
	for _, it := range b.Items {
		if it.Relay() {
			out = append(out, rpc.RelayStep(it.Chain))
		} else {
			out = append(out, rpc.Transaction(it.Chain, it.Transaction))
		}
	}
	return out, nil
}
