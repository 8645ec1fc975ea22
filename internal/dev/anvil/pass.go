package anvil

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	gethrpc "github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/gateway"
)

// beyondGateway begins the methods of op-geth that tests may use, although a public gateway lacks them.
var beyondGateway = []string{"txpool_", "debug_getRaw", "debug_traceBlockBy"}

// ofEvents are the methods of network.Chain.Events.
var ofEvents = []string{
	"eth_getLogs", "eth_newFilter", "eth_newBlockFilter", "eth_newPendingTransactionFilter", "eth_getFilterChanges", "eth_getFilterLogs", "eth_uninstallFilter",
}

// ofMined are frequent reads that the gateway would only pass on, unless they name the tag pending.
var ofMined = []string{
	"eth_chainId", "eth_blockNumber", "eth_getBlockByNumber", "eth_getBlockByHash", "eth_getBalance", "eth_getCode", "eth_getStorageAt", "eth_getTransactionCount",
}

// pass has the product answer.
func (n *Node) pass(r *request) (json.RawMessage, error) {
	switch {
	case slices.Contains(ofMined, r.method) && !r.namesPending():
		return readMined(r)
	case slices.Contains(ofEvents, r.method):
		return n.passTo(r.chain.Events, r)
	case slices.ContainsFunc(beyondGateway, func(prefix string) bool { return strings.HasPrefix(r.method, prefix) }):
		return n.passTo(r.chain.Client, r)
	default:
		return n.passTo(r.chain.Gateway, r)
	}
}

// readMined asks op-geth, and does not wait for the next slot to open.
func readMined(r *request) (result json.RawMessage, _ error) {
	err := r.chain.Client.Call(&result, r.method, r.args()...)
	return result, err
}

// findTransaction needs the gateway only for one that op-geth lacks.
func (n *Node) findTransaction(r *request) (any, error) {
	found, err := readMined(r)
	if err != nil || string(found) == "null" {
		return n.pass(r)
	}
	return found, nil
}

func (n *Node) passTo(to *gethrpc.Client, r *request) (result json.RawMessage, _ error) {
	err := n.net.Ask(to, &result, r.method, r.args()...)
	switch {
	case hasCode(err, codeNoMethod):
		return nil, errNoMethod(r)
	case err != nil && err.Error() == "transaction indexing is in progress": // it is not: each block is indexed as it is mined
		return json.RawMessage("null"), nil
	}
	return result, err
}

func errNoMethod(r *request) error {
	ofSequencer := strings.HasPrefix(r.method, client.Namespace+"_")
	switch {
	case r.chain == nil && !ofSequencer:
		return errorOf(codeNoMethod, "the method %s does not exist at the sequencer's URL: each chain has its own, %s<chain ID>", r.method, gateway.Path)
	case r.chain != nil && ofSequencer:
		return errorOf(codeNoMethod, "the method %s does not exist at a chain's URL: the sequencer's has no path", r.method)
	default:
		return errorOf(codeNoMethod, "the method %s is not supported: sharedseq-dev has only some of anvil's methods, which docs/dev.md lists", r.method)
	}
}

// sharedseq answers at the root URL.
func (n *Node) sharedseq(r *request) (any, error) {
	if strings.Contains(strings.ToLower(r.method), "encrypt") {
		return nil, errorOf(client.CodeUnavailable, "a network for tests takes no encrypted bundles: use `devnet up`")
	}
	result, err := n.passTo(n.net.Sharedseq, r)
	if err == nil && strings.HasPrefix(r.method, client.Namespace+"_send") {
		err = n.mineIfAutomatic()
	}
	return result, err
}

func (n *Node) ethCall(r *request) (any, error) { return n.run(r, "latest") }

func (n *Node) estimateGas(r *request) (any, error) { return n.run(r, "pending") }

// run passes on a call or an estimate, and explains it.
func (n *Node) run(r *request, usualBlock string) (json.RawMessage, error) {
	var call, overrides, header json.RawMessage
	block := json.RawMessage(strconv.Quote(usualBlock))
	if err := r.decode(1, &call, &block, &overrides, &header); err != nil {
		return nil, err
	}
	r.params = slices.Concat([]json.RawMessage{call, block}, r.params[min(2, len(r.params)):])
	if r.method == "eth_call" { // an estimate is for the next block anyway
		r.pinLatest(1)
	}
	result, err := n.pass(r)
	return result, n.explain.call(r.method, question{chain: r.chain, call: call, block: r.args()[1], overrides: overrides, header: header}, err)
}

// debugTrace leaves to op-geth the tracers that the gateway refuses.
func (n *Node) debugTrace(r *request) (any, error) {
	r.pinLatest(1)
	var options struct{ Tracer string }
	if len(r.params) > 0 && json.Unmarshal(r.params[len(r.params)-1], &options) == nil && options.Tracer == "callTracer" {
		return n.pass(r)
	}
	return n.passTo(r.chain.Client, r)
}
