package anvil

import (
	"encoding/json"
	"slices"

	gethrpc "github.com/ethereum/go-ethereum/rpc"
)

// blockParams says which param of a method names a block.
var blockParams = map[string]int{
	"eth_getBlockByNumber": 0, "eth_getBlockByHash": 0, "eth_getHeaderByNumber": 0, "eth_getHeaderByHash": 0, "eth_getBlockReceipts": 0,
	"eth_getBlockTransactionCountByNumber": 0, "eth_getBlockTransactionCountByHash": 0,
	"eth_getTransactionByBlockNumberAndIndex": 0, "eth_getTransactionByBlockHashAndIndex": 0,
	"eth_getRawTransactionByBlockNumberAndIndex": 0, "eth_getRawTransactionByBlockHashAndIndex": 0,
	"eth_getUncleCountByBlockNumber": 0, "eth_getUncleCountByBlockHash": 0, "eth_getUncleByBlockNumberAndIndex": 0, "eth_getUncleByBlockHashAndIndex": 0,
	"debug_traceBlockByNumber": 0, "debug_traceBlockByHash": 0, "debug_getRawBlock": 0, "debug_getRawHeader": 0, "debug_getRawReceipts": 0,
	"eth_getBalance": 1, "eth_getCode": 1, "eth_getTransactionCount": 1, "eth_feeHistory": 1,
	"eth_getStorageValues": 1, "eth_getAccount": 1, "eth_getAccountInfo": 1,
	"eth_call": 1, "eth_estimateGas": 1, "eth_createAccessList": 1, "eth_simulateV1": 1, "debug_traceCall": 1,
	"eth_getStorageAt": 2, "eth_getProof": 2,
}

// ofAccount are the methods whose block anvil lets a caller leave out, and op-geth does not.
var ofAccount = []string{"eth_getBalance", "eth_getTransactionCount", "eth_getCode", "eth_getStorageAt"}

// defaultToLatest names the block of a request that has all its other params.
func (r *request) defaultToLatest() {
	i := blockParams[r.method]
	if !slices.Contains(ofAccount, r.method) || r.has(i) || len(r.params) < i {
		return
	}
	r.params = append(r.params[:i], json.RawMessage(`"latest"`))
}

// block returns the one that a request names.
func (r *request) block() (block gethrpc.BlockNumberOrHash, named bool) {
	i, takesOne := blockParams[r.method]
	named = takesOne && r.has(i) && json.Unmarshal(r.params[i], &block) == nil
	return block, named
}

// blockNumber returns the one that a request names. A tag or a hash is none.
func (r *request) blockNumber() (number uint64, named bool) {
	block, named := r.block()
	if !named || block.BlockNumber == nil || *block.BlockNumber < 0 {
		return 0, false
	}
	return uint64(*block.BlockNumber), true
}
