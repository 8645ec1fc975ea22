package enginetest

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"strings"

	"github.com/ethereum/go-ethereum/common"
)

// Answers is a server's results by method, or errors. It knows no other methods.
type Answers map[string]string

// Batches is where Answers has the error for all batches of calls. Without one it answers them.
const Batches = "batches"

const (
	head    = `"0xe192f17cfd0bde3fc14a683b22b3f8cd5053b31829913330ef04b83e5470a7bc"`
	block   = `{"hash":` + head + `,"number":"0x5","parentHash":"0x69b21e7a2c45827e8ea61426ccfcf75700eeea99ea5cee08a2aa57ee9e3122d5","timestamp":"0x6ab13b85"}`
	unknown = `{"code":-32601,"message":"Method not found"}`
	invalid = `{"code":-32602,"message":"Invalid params"}`
)

// reservedCode matches the callers to which op-reth v2.12 tells its version.
var reservedCode = regexp.MustCompile(`"code":"(BU|EG|EJ|GE|GR|LH|LS|NB|NM|PM|RH|TE|TK)"`)

// OpReth answers as op-reth v2.3.2 did on chain 901, but shorter: at its Engine API, and at its public RPC.
func OpReth() (auth, public Answers) {
	auth = Answers{
		"eth_chainId": `"0x385"`, "eth_getBlockByNumber": block, "eth_getBlockByHash": block,
		"engine_exchangeCapabilities": `["engine_getPayloadV4","engine_getPayloadV5","engine_getPayloadV3","engine_newPayloadV3","engine_forkchoiceUpdatedV1",
			"engine_newPayloadV4","engine_getPayloadBodiesByRangeV1","engine_forkchoiceUpdatedV3","engine_getPayloadV2","engine_newPayloadV2",
			"engine_getPayloadBodiesByHashV1","engine_forkchoiceUpdatedV2","engine_getClientVersionV1"]`,
		"eth_getBlockReceipts": `[{"type":"0x7e","status":"0x1","cumulativeGasUsed":"0xbf32","logs":[],"depositNonce":"0x4","depositReceiptVersion":"0x1",
			"logsBloom":"0x` + strings.Repeat("00", 256) + `","transactionHash":` + head + `,"gasUsed":"0xbf32","blockHash":` + head + `}]`,
	}
	public = Answers{
		"web3_clientVersion": `"reth/v2.3.0-9384bc5/x86_64-unknown-linux-gnu"`,
		"eth_getBalance":     `"0x0"`, "eth_getTransactionCount": `"0x0"`, "eth_getCode": `"0x"`, "eth_getStorageAt": `"` + common.Hash{}.Hex() + `"`,
		"eth_getProof": `{"address":"0x0dc9197dd03fb0364331b68bc15a5e56d945ccaa","balance":"0xd3c21bceb9e25816f5b0",
			"storageHash":"0x56e81f171bcc55a6ff8345e692c0f86e5b48e01b996cadc001622fb5e363b421","storageProof":[]}`,
		"txpool_content":  `{"pending":{},"queued":{}}`,
		"debug_traceCall": `{}`,

		"eth_newPendingTransactionFilter": `"0x1"`,
	}
	maps.Copy(public, Answers{"eth_chainId": auth["eth_chainId"], "eth_getBlockByNumber": block, "eth_getBlockByHash": block})
	return auth, public
}

func (a Answers) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var body json.RawMessage
	_ = json.NewDecoder(r.Body).Decode(&body)
	type call struct {
		ID     json.RawMessage
		Method string
		Params json.RawMessage
	}
	answer := func(c call) string {
		member, text := "result", a[c.Method]
		if text == "" {
			text = unknown
		} else if c.Method == "engine_getClientVersionV1" && !reservedCode.Match(c.Params) {
			text = invalid
		}
		if strings.HasPrefix(text, `{"code"`) {
			member = "error"
		}
		return fmt.Sprintf(`{"jsonrpc":"2.0","id":%s,%q:%s}`, c.ID, member, text)
	}
	w.Header().Set("Content-Type", "application/json")
	var calls []call
	if json.Unmarshal(body, &calls) != nil {
		var one call
		_ = json.Unmarshal(body, &one)
		fmt.Fprint(w, answer(one))
		return
	}
	var out []string
	for _, c := range calls {
		out = append(out, answer(c))
	}
	if a[Batches] != "" {
		out = []string{fmt.Sprintf(`{"jsonrpc":"2.0","id":%s,"error":%s}`, calls[0].ID, a[Batches])}
	}
	fmt.Fprintf(w, "[%s]", strings.Join(out, ","))
}
