package gateway

import (
	"context"
	"encoding/json"
	"time"

	"github.com/ethereum/go-ethereum/common"
)

// The methods of this file are the client's. They are listed, because its namespace eth also signs with its accounts, and
// shows a mempool that chains keep private.

// Accounts is empty. Tools ask for it when they connect.
func (m *eth) Accounts() []common.Address { return []common.Address{} }

func (m *eth) Syncing(ctx context.Context) (json.RawMessage, error) {
	return m.chain.Read(ctx, "eth_syncing")
}

func (m *eth) Config(ctx context.Context) (json.RawMessage, error) {
	return m.chain.Read(ctx, "eth_config")
}

func (m *eth) BlobBaseFee(ctx context.Context) (json.RawMessage, error) {
	return m.chain.Read(ctx, "eth_blobBaseFee")
}

func (m *eth) GetBalance(ctx context.Context, account, block param) (json.RawMessage, error) {
	return m.chain.Read(ctx, "eth_getBalance", account, block)
}

func (m *eth) GetCode(ctx context.Context, account, block param) (json.RawMessage, error) {
	return m.chain.Read(ctx, "eth_getCode", account, block)
}

func (m *eth) GetStorageAt(ctx context.Context, account, slot, block param) (json.RawMessage, error) {
	return m.chain.Read(ctx, "eth_getStorageAt", account, slot, block)
}

func (m *eth) GetStorageValues(ctx context.Context, slots, block param) (json.RawMessage, error) {
	return m.chain.Read(ctx, "eth_getStorageValues", slots, block)
}

func (m *eth) GetAccount(ctx context.Context, account, block param) (json.RawMessage, error) {
	return m.chain.Read(ctx, "eth_getAccount", account, block)
}

func (m *eth) GetAccountInfo(ctx context.Context, account, block param) (json.RawMessage, error) {
	return m.chain.Read(ctx, "eth_getAccountInfo", account, block)
}

func (m *eth) GetProof(ctx context.Context, account, slots, block param) (json.RawMessage, error) {
	proof, err := m.chain.Read(ctx, "eth_getProof", account, slots, block)
	return proof, explainPrunedProof(err)
}

func (m *eth) GetHeaderByNumber(ctx context.Context, number param) (json.RawMessage, error) {
	return m.chain.Read(ctx, "eth_getHeaderByNumber", number)
}

func (m *eth) GetHeaderByHash(ctx context.Context, hash param) (json.RawMessage, error) {
	return m.chain.Read(ctx, "eth_getHeaderByHash", hash)
}

func (m *eth) GetBlockReceipts(ctx context.Context, block param) (json.RawMessage, error) {
	return m.chain.Read(ctx, "eth_getBlockReceipts", block)
}

func (m *eth) GetBlockTransactionCountByNumber(ctx context.Context, number param) (json.RawMessage, error) {
	return m.chain.Read(ctx, "eth_getBlockTransactionCountByNumber", number)
}

func (m *eth) GetBlockTransactionCountByHash(ctx context.Context, hash param) (json.RawMessage, error) {
	return m.chain.Read(ctx, "eth_getBlockTransactionCountByHash", hash)
}

func (m *eth) GetTransactionByBlockNumberAndIndex(ctx context.Context, number, index param) (json.RawMessage, error) {
	return m.chain.Read(ctx, "eth_getTransactionByBlockNumberAndIndex", number, index)
}

func (m *eth) GetTransactionByBlockHashAndIndex(ctx context.Context, hash, index param) (json.RawMessage, error) {
	return m.chain.Read(ctx, "eth_getTransactionByBlockHashAndIndex", hash, index)
}

func (m *eth) GetRawTransactionByBlockNumberAndIndex(ctx context.Context, number, index param) (json.RawMessage, error) {
	return m.chain.Read(ctx, "eth_getRawTransactionByBlockNumberAndIndex", number, index)
}

func (m *eth) GetRawTransactionByBlockHashAndIndex(ctx context.Context, hash, index param) (json.RawMessage, error) {
	return m.chain.Read(ctx, "eth_getRawTransactionByBlockHashAndIndex", hash, index)
}

func (m *eth) GetUncleCountByBlockNumber(ctx context.Context, number param) (json.RawMessage, error) {
	return m.chain.Read(ctx, "eth_getUncleCountByBlockNumber", number)
}

func (m *eth) GetUncleCountByBlockHash(ctx context.Context, hash param) (json.RawMessage, error) {
	return m.chain.Read(ctx, "eth_getUncleCountByBlockHash", hash)
}

func (m *eth) GetUncleByBlockNumberAndIndex(ctx context.Context, number, index param) (json.RawMessage, error) {
	return m.chain.Read(ctx, "eth_getUncleByBlockNumberAndIndex", number, index)
}

func (m *eth) GetUncleByBlockHashAndIndex(ctx context.Context, hash, index param) (json.RawMessage, error) {
	return m.chain.Read(ctx, "eth_getUncleByBlockHashAndIndex", hash, index)
}

func (m *eth) CreateAccessList(ctx context.Context, call, block, state param) (out json.RawMessage, _ error) {
	err := m.link.calls.Do(ctx, func() error {
		ctx, cancel := context.WithTimeout(ctx, 2*time.Second) // as a simulation: op-geth sets no limit
		defer cancel()
		return m.chain.Ask(ctx, &out, "eth_createAccessList", call, block, state)
	})
	return out, err
}

func (m *eth) BaseFee(ctx context.Context) (json.RawMessage, error) {
	return m.chain.Read(ctx, "eth_baseFee")
}

func (m *eth) Capabilities(ctx context.Context) (json.RawMessage, error) {
	return m.chain.Read(ctx, "eth_capabilities")
}

func (m *eth) ProtocolVersion(ctx context.Context) (json.RawMessage, error) {
	return m.chain.Read(ctx, "eth_protocolVersion")
}

func (m *eth) Coinbase(ctx context.Context) (json.RawMessage, error) {
	return m.chain.Read(ctx, "eth_coinbase")
}

func (m *eth) Mining(ctx context.Context) (json.RawMessage, error) {
	return m.chain.Read(ctx, "eth_mining")
}

func (m *eth) Hashrate(ctx context.Context) (json.RawMessage, error) {
	return m.chain.Read(ctx, "eth_hashrate")
}

func (m *eth) GetBlockAccessList(ctx context.Context, block param) (json.RawMessage, error) {
	return m.chain.Read(ctx, "eth_getBlockAccessList", block)
}

func (m *eth) GetBlockAccessListRaw(ctx context.Context, block param) (json.RawMessage, error) {
	return m.chain.Read(ctx, "eth_getBlockAccessListRaw", block)
}

func (m *eth) GetBlockAccessListByBlockHash(ctx context.Context, hash param) (json.RawMessage, error) {
	return m.chain.Read(ctx, "eth_getBlockAccessListByBlockHash", hash)
}

func (m *eth) GetBlockAccessListByBlockNumber(ctx context.Context, number param) (json.RawMessage, error) {
	return m.chain.Read(ctx, "eth_getBlockAccessListByBlockNumber", number)
}

// GetTransactionBySenderAndNonce hides what is in no block yet: anybody could list the mempool with it.
func (m *eth) GetTransactionBySenderAndNonce(ctx context.Context, sender, nonce param) (json.RawMessage, error) {
	out, err := m.chain.Read(ctx, "eth_getTransactionBySenderAndNonce", sender, nonce)
	var tx struct{ BlockNumber param }
	if !decodes(&out, &tx) || tx.BlockNumber == nil {
		return nil, err
	}
	return out, err
}
