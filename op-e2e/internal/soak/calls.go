package soak

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ethereum/go-ethereum/accounts"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/gateway"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos/cluster"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/history"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/network"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/strangers"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/wallet"
)

// endpoint is an RPC, with all that a visitor asks there.
type endpoint struct {
	name, url                     string
	calls, filters, subscriptions []call
}

type call struct {
	method    string
	params    []any
	mayRefuse bool
	variant   string // tells calls of one method apart
}

// served is a call that has to work.
func served(method string, params ...any) call { return call{method: method, params: params} }

// tried is a call that may get an error: the visitor has no ether, or some clients lack the method.
func tried(method string, params ...any) call {
	return call{method: method, params: params, mayRefuse: true}
}

func (c call) remote() call {
	c.variant = "to another chain"
	return c
}

func (c call) name() string {
	if strings.HasSuffix(c.method, "_subscribe") {
		return fmt.Sprint(c.method, " ", c.params[0])
	}
	return strings.TrimSpace(c.method + " " + c.variant)
}

func (c call) judge(err error) error {
	if _, answered := errors.AsType[rpc.Error](err); answered && c.mayRefuse {
		return nil
	}
	return err
}

type object = map[string]any

// subjects are what a visitor asks about.
type subjects struct {
	account         common.Address
	raw, remoteRaw  hexutil.Bytes // its transactions
	plain, remote   object        // its calls
	bundle          object        // that waits for a later slot
	bundleHash      common.Hash
	cancellation    hexutil.Bytes
	tx, block, paid common.Hash // of regular users: a remote transaction, its block, and a bundle
	number          hexutil.Uint64
}

func (v *visitor) subjects(ctx context.Context) (*subjects, error) {
	status, statusErr := v.sequencer.Status(ctx)
	engine, err := v.connect(ctx, v.operators[0].URL(network.Public, home))
	if err := errors.Join(statusErr, err); err != nil {
		return nil, err
	}
	s, err := subjectsOf(v.account, status.Slot)
	if err != nil {
		return nil, err
	}
	last := v.newest(history.Remote).Confirmation().Places[0]
	s.tx, s.number, s.paid = last.Hash, hexutil.Uint64(last.Block), v.newest(history.Bundle).Bundle
	var block struct{ Hash common.Hash }
	err = engine.CallContext(ctx, &block, "eth_getBlockByNumber", s.number, false)
	s.block = block.Hash
	return s, err
}

// PublicRequests has every public method of a node and of its first chain's client. None changes a chain, as their sender has no ether.
func PublicRequests(n *cluster.Node) (all []strangers.Request, _ error) {
	s, err := subjectsOf(devnet.MustFresh(), hexutil.Uint64(time.Now().Unix()))
	if err != nil {
		return nil, err
	}
	for _, at := range s.endpoints(n.URL(network.SequencerRPC, 0), n.URL(network.Public, home)) {
		for _, c := range slices.Concat(at.calls, at.filters, at.subscriptions) {
			all = append(all, strangers.Request{URL: at.url, Method: c.method, Params: c.params})
		}
	}
	return all, nil
}

// subjectsOf has only those that need no node.
func subjectsOf(account devnet.Account, now hexutil.Uint64) (*subjects, error) {
	me := account.Address
	there := devnet.There(home, devnet.Transfer(away, 0, me, common.Big0))
	raw, _, plainErr := account.SignRaw(devnet.Transfer(home, 0, me, common.Big0))
	remoteRaw, _, err := account.SignRaw(there)
	if err := errors.Join(plainErr, err); err != nil {
		return nil, err
	}
	s := &subjects{account: me, raw: raw, remoteRaw: remoteRaw}
	s.plain, s.remote = object{"from": me, "to": me}, object{"from": me, "to": there.To, "data": hexutil.Bytes(there.Data)}
	slot := now + 30
	s.bundle = object{"items": []client.ItemArgs{client.Transaction(home, raw)}, "firstSlot": slot, "expirySlot": slot}
	b := sequence.Bundle{Items: []sequence.BundleItem{{Chain: sequence.ChainID(home), Transaction: raw}}, Expiry: sequence.Slot(slot), Terms: &sequence.Terms{First: sequence.Slot(slot)}}
	s.bundleHash = b.Hash()
	s.cancellation, err = crypto.Sign(accounts.TextHash([]byte(client.CancelText(s.bundleHash))), account.Key)
	return s, err
}

func (v *visitor) itinerary(ctx context.Context) ([]endpoint, error) {
	s, err := v.subjects(ctx)
	if err != nil {
		return nil, err
	}
	o := v.operators[0]
	return s.endpoints(o.URL(network.SequencerRPC, 0), o.URL(network.Public, home)), nil
}

func (v *visitor) pages() map[string]string {
	o := v.operators[0]
	page, node := fmt.Sprint("http://127.0.0.1:", o.page), o.URL(network.SequencerRPC, 0)
	return map[string]string{
		"/healthz": node + "/healthz", "/readyz": node + "/readyz", "the status page": page, "its snapshot": page + "/api/snapshot",
		"its events": page + "/api/events", "its search": fmt.Sprint(page, "/api/find?hash=", v.newest(history.Bundle).Bundle),
	}
}

func (s *subjects) endpoints(node, engine string) []endpoint {
	own := object{"address": s.account}
	subscriptions := []call{served("eth_subscribe", "newHeads"), served("eth_subscribe", "logs", own), tried("eth_subscribe", "transactionReceipts", object{})}
	return []endpoint{{
		name: "the gateway", url: fmt.Sprint(node, gateway.Path, home), calls: slices.Concat(s.commonCalls(), s.readCalls(), s.gatewayCalls()),
		filters: []call{served("eth_newFilter", own), served("eth_newBlockFilter")}, subscriptions: subscriptions,
	}, {
		name: "the client", url: engine, // the gateway passes the other methods on to it
		calls: []call{
			served("eth_getBlockByNumber", "pending", true), served("eth_getBalance", s.account, "pending"),
			tried("eth_call", s.plain, "pending"), tried("eth_sendRawTransactionSync", s.raw),
		},
		filters:       []call{served("eth_newPendingTransactionFilter")},
		subscriptions: append([]call{served("eth_subscribe", "newPendingTransactions")}, subscriptions...),
	}, {
		name: "the RPC for wallets", url: fmt.Sprintf("%s%s%s/%d", node, wallet.Path, s.bundleHash, home),
		calls: slices.Concat([]call{served("session_open")}, s.commonCalls(), []call{
			served("eth_sendRawTransaction", s.raw), tried("eth_call", s.plain, "pending").remote(), tried("session_relay"), served("session_items"),
		}),
	}, {
		name: "the sequencer", url: node, calls: s.sequencerCalls(),
		subscriptions: []call{
			served("sharedseq_subscribe", "subblocks"), served("sharedseq_subscribe", "receipts", object{"chainId": hexutil.Uint64(home)}),
			served("sharedseq_subscribe", "bundles", object{"bundleHash": s.bundleHash}),
		},
	}}
}

// commonCalls are those of both the gateway and the RPC for wallets.
func (s *subjects) commonCalls() []call {
	return []call{
		served("net_version"), served("net_listening"), served("net_peerCount"), served("web3_clientVersion"), served("web3_sha3", s.raw),
		served("eth_chainId"), served("eth_blockNumber"), served("eth_gasPrice"), served("eth_maxPriorityFeePerGas"),
		served("eth_feeHistory", "0x2", "latest", []int{50}), served("eth_getLogs", object{"blockHash": s.block}),
		served("eth_getBlockByNumber", s.number, true), served("eth_getBlockByHash", s.block, false),
		served("eth_getBalance", s.account, "latest"), served("eth_getCode", s.account, "latest"), served("eth_getStorageAt", s.account, "0x0", "latest"),
		served("eth_getTransactionCount", s.account, "pending"), served("eth_getTransactionByHash", s.tx), served("eth_getTransactionReceipt", s.tx),
		served("eth_call", s.plain, "latest"), served("eth_estimateGas", s.plain),
	}
}

// readCalls are the others that the gateway passes on.
func (s *subjects) readCalls() []call {
	return []call{
		served("eth_accounts"), served("eth_syncing"), tried("eth_baseFee"), tried("eth_blobBaseFee"), tried("eth_capabilities"), tried("eth_coinbase"),
		tried("eth_config"), tried("eth_hashrate"), tried("eth_mining"), tried("eth_protocolVersion"),
		tried("eth_getAccount", s.account, "latest"), tried("eth_getAccountInfo", s.account, "latest"), served("eth_getProof", s.account, []string{}, "latest"),
		tried("eth_getStorageValues", object{s.account.Hex(): []common.Hash{{}}}, "latest"),
		tried("eth_getBlockAccessList", s.number), tried("eth_getBlockAccessListRaw", s.number),
		tried("eth_getBlockAccessListByBlockHash", s.block), tried("eth_getBlockAccessListByBlockNumber", s.number),
		served("eth_getBlockReceipts", s.number), served("eth_getHeaderByHash", s.block), served("eth_getHeaderByNumber", s.number),
		served("eth_getBlockTransactionCountByHash", s.block), served("eth_getBlockTransactionCountByNumber", s.number),
		served("eth_getTransactionByBlockHashAndIndex", s.block, "0x0"), served("eth_getTransactionByBlockNumberAndIndex", s.number, "0x0"),
		served("eth_getRawTransactionByBlockHashAndIndex", s.block, "0x0"), served("eth_getRawTransactionByBlockNumberAndIndex", s.number, "0x0"),
		served("eth_getRawTransactionByHash", s.tx), tried("eth_getTransactionBySenderAndNonce", s.account, "0x0"),
		served("eth_getUncleByBlockHashAndIndex", s.block, "0x0"), served("eth_getUncleByBlockNumberAndIndex", s.number, "0x0"),
		served("eth_getUncleCountByBlockHash", s.block), served("eth_getUncleCountByBlockNumber", s.number),
	}
}

// gatewayCalls are those that the gateway works on itself.
func (s *subjects) gatewayCalls() []call {
	tracer := object{"tracer": "callTracer"}
	return []call{
		served("eth_call", s.remote, "latest").remote(), served("eth_estimateGas", s.remote).remote(), tried("eth_fillTransaction", s.plain),
		tried("eth_createAccessList", s.plain, "latest"), served("sharedseq_callOn", hexutil.Uint64(away), s.plain, "latest"),
		served("eth_simulateV1", object{"blockStateCalls": []object{{"calls": []object{s.plain}}}}, "latest"),
		tried("eth_callMany", []object{{"transactions": []object{s.plain}}}, object{"blockNumber": "latest"}),
		served("debug_traceCall", s.remote, "latest", tracer), served("debug_traceTransaction", s.tx, tracer),
		tried("debug_traceBlockByHash", s.block, tracer), tried("debug_traceBlockByNumber", "latest", tracer),
		tried("eth_sendRawTransaction", s.remoteRaw), tried("eth_sendRawTransactionSync", s.raw), tried("eth_sendRawTransactionConditional", s.raw, object{}),
	}
}

func (s *subjects) sequencerCalls() []call {
	chain := hexutil.Uint64(home)
	intent := object{"user": s.account, "version": "0x2", "calls": []object{{"chainId": chain, "to": s.account}}}
	message := []any{[]common.Hash{s.bundleHash}, "unsafe", object{"chainID": chain, "timestamp": s.bundle["firstSlot"]}}
	return []call{
		served("sharedseq_status"), served("sharedseq_suggestTips"), served("sharedseq_encryptionKey"), served("sharedseq_leaderSchedule", "0x4"),
		served("sharedseq_operators"), served("sharedseq_protocol"), served("sharedseq_evidence"), served("sharedseq_registry"),
		served("sharedseq_certificate", object{"bundleHash": s.paid}), served("sharedseq_traceTransaction", s.tx),
		served("sharedseq_call", object{"chainId": chain, "to": s.account, "version": "0x2"}),
		served("sharedseq_simulateIntent", intent), served("sharedseq_simulateBundle", object{"items": s.bundle["items"]}),
		tried("sharedseq_sendIntent", intent), tried("sharedseq_sendEncryptedBundle", s.raw), tried("sharedseq_submitChange", s.raw),
		tried("supervisor_checkAccessList", message...), tried("interop_checkAccessList", message...), served("admin_getFailsafeEnabled"),
		served("sharedseq_sendBundle", s.bundle), served("sharedseq_getBundle", s.paid), served("sharedseq_bundleStatus", s.bundleHash),
		served("sharedseq_cancelBundle", object{"bundleHash": s.bundleHash, "signature": s.cancellation}),
	}
}
