package gateway

import (
	"context"
	"encoding/json"
	"fmt"
	"math"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	gethrpc "github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ethrpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
)

// codeRejected is EIP-1474's for a transaction that will not be included.
const codeRejected = -32003

func absent(answer json.RawMessage) bool { return string(answer) == "null" || string(answer) == `"0x"` }

// find asks the client about a transaction. While op-geth indexes, as before a devnet's first block, it has an error for those
// that no block has. Wallets would give up on one that only waits.
func (s *server) find(ctx context.Context, method string, hash common.Hash) (answer json.RawMessage, _ error) {
	err := s.chain.Ask(ctx, &answer, method, hash)
	if err != nil && err.Error() == "transaction indexing is in progress" &&
		(s.Pool.WalletTxByHash(s.chain.ID, hash) != nil || s.chain.Ask(ctx, &answer, "eth_getTransactionByHash", hash) == nil) {
		return json.RawMessage("null"), nil
	}
	return answer, err
}

// GetTransactionByHash also finds those at the sequencer. With its signature, anybody could have one run alone, through the mempool.
func (m *eth) GetTransactionByHash(ctx context.Context, hash common.Hash) (json.RawMessage, error) {
	known, err := m.find(ctx, "eth_getTransactionByHash", hash)
	if w := m.Pool.WalletTxByHash(m.chain.ID, hash); err == nil && absent(known) && w.Live() {
		return ethrpc.Unsigned(w.From, w.Tx)
	}
	return known, err
}

// GetRawTransactionByHash finds only the client's, for the same reason.
func (m *eth) GetRawTransactionByHash(ctx context.Context, hash common.Hash) (json.RawMessage, error) {
	return m.find(ctx, "eth_getRawTransactionByHash", hash)
}

// GetTransactionReceipt fails for a transaction that was dropped. With null a wallet would wait for ever.
func (m *eth) GetTransactionReceipt(ctx context.Context, hash common.Hash) (json.RawMessage, error) {
	return m.receipt(ctx, hash)
}

func (s *server) receipt(ctx context.Context, hash common.Hash) (json.RawMessage, error) {
	receipt, err := s.find(ctx, "eth_getTransactionReceipt", hash)
	if err != nil || !absent(receipt) {
		return receipt, err
	}
	w := s.Pool.WalletTxByHash(s.chain.ID, hash)
	// Wallets find a replacement themselves, by its nonce.
	if w == nil || s.Pool.WalletTxByNonce(s.chain.ID, w.From, w.Tx.Nonce()).Live() {
		return receipt, nil
	}
	if w.State != bundlepool.Undone { // anybody can make a bundle of what waits in the mempool, and let it expire
		if pooled, err := s.find(ctx, "eth_getTransactionByHash", hash); err != nil || !absent(pooled) {
			return receipt, err
		}
	}
	if used, err := s.chain.Nonce(ctx, w.From, "latest"); err != nil || used > w.Tx.Nonce() {
		return receipt, err
	}
	return nil, dropped(s.explained(w))
}

func dropped(w *bundlepool.WalletTx) error {
	return &client.Error{Code: codeRejected, Message: fmt.Sprintf("transaction %s was dropped and cost nothing: %s", w.Tx.Hash(), w.Reason)}
}

// GetTransactionCount counts the sequencer's transactions for the tag pending.
func (m *eth) GetTransactionCount(ctx context.Context, account common.Address, block param) (any, error) {
	if !ethrpc.Names(block, gethrpc.PendingBlockNumber) {
		return m.chain.Read(ctx, "eth_getTransactionCount", account, block)
	}
	next, err := m.pendingNonce(ctx, account)
	return hexutil.Uint64(next), err
}

func (s *server) pendingNonce(ctx context.Context, account common.Address) (uint64, error) {
	next, err := s.chain.Nonce(ctx, account, "pending")
	undone := s.Pool.UndoneWalletTxs(s.chain.ID, account)
	if err != nil || len(undone) == 0 && !s.Pool.WalletTxByNonce(s.chain.ID, account, next).Live() {
		return next, err
	}
	pooled, err := s.mempool(ctx, account)
	if err != nil {
		return 0, err
	}
	if next, err = s.chain.Nonce(ctx, account, "pending"); err != nil { // a block may have taken some out meanwhile
		return 0, err
	}
	for _, w := range undone { // a reorg has put it into the mempool, from which no leader takes it
		if tx := pooled[w.Tx.Nonce()]; tx != nil && tx.Hash() == w.Tx.Hash() {
			delete(pooled, tx.Nonce())
			next = min(next, tx.Nonce())
		}
	}
	_, next = s.queue(account, pooled, next, math.MaxUint64)
	return next, nil
}

// mempool returns a sender's transactions there by nonce. A client that does not serve txpool has none.
func (s *server) mempool(ctx context.Context, from common.Address) (map[uint64]*types.Transaction, error) {
	asking, cancel := context.WithTimeout(ctx, holdTime)
	defer cancel()
	pooled, err := readMempool(asking, s.chain.Ask, from)
	if transient(err) {
		return nil, tryAgain(kindUnknown, client.CodeBusy, "busy: the client has not told what %s has in the mempool; try again", from)
	}
	return pooled, nil
}

// queue returns a sender's transactions in both pools from a nonce on, up to another or a gap, and the nonce after them.
func (s *server) queue(from common.Address, pooled map[uint64]*types.Transaction, next, end uint64) (txs []*types.Transaction, _ uint64) {
	for next < end {
		tx := pooled[next]
		if w := s.Pool.WalletTxByNonce(s.chain.ID, from, next); w.Live() {
			tx = w.Tx
		}
		if tx == nil || tx.Nonce() != next {
			break
		}
		txs = append(txs, tx)
		next = ethrpc.NonceAfter(from, tx, from, next)
	}
	return txs, next
}
