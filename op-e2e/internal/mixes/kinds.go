package mixes

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math/big"
	"slices"
	"strings"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
)

// kind is a family of calls.
type kind struct {
	name  string
	paths []Path
	// mostRate is in calls a second. It is several times what one core serves of the kind's small calls.
	mostRate float64
	// fresh calls are each made when they leave. Of the others, a flow repeats a few.
	fresh      bool
	subscribes bool // it needs a WebSocket
	call       func(shot) string
}

var (
	atRoot    = []Path{root}
	atGateway = []Path{gateway}
	atEth     = []Path{gateway, gateway, session}
	anywhere  = []Path{root, gateway, session}
)

var kinds = []kind{
	{name: "reads", paths: atEth, mostRate: 15_000, call: func(s shot) string {
		who := pick(s.dice, s.payers...).Address
		return pick(s.dice, call("eth_blockNumber", ""), call("eth_chainId", ""), call("eth_gasPrice", ""), call("eth_maxPriorityFeePerGas", ""),
			call("eth_getBalance", `"%s","latest"`, who), call("eth_getTransactionCount", `"%s","pending"`, who),
			call("eth_getCode", `"%s","pending"`, worker), call("eth_getTransactionReceipt", `"%s"`, s.hash()), call("eth_getTransactionByHash", `"%s"`, s.hash()))
	}},
	{name: "the sequencer's reads", paths: atRoot, mostRate: 15_000, call: func(s shot) string {
		return pick(s.dice, call("sharedseq_status", ""), call("sharedseq_protocol", ""), call("sharedseq_encryptionKey", ""),
			call("sharedseq_suggestTips", ""), call("sharedseq_leaderSchedule", `"0x10"`), call("sharedseq_bundleStatus", `"%s"`, s.hash()))
	}},
	{name: "status", paths: atRoot, mostRate: 15_000, call: func(shot) string { return call("sharedseq_status", "") }},
	{name: "blocks and proofs", paths: atGateway, mostRate: 3000, call: func(s shot) string {
		return pick(s.dice, call("eth_getBlockByNumber", `"latest",true`), call("eth_getBlockByNumber", `"pending",true`),
			call("eth_feeHistory", `"%#x","latest",[10,50,90]`, s.scale(1, 1024)),
			call("eth_getProof", `"%s",[%s],"latest"`, logger, s.list(s.scale(1, 1000), func() string { return quoted(s.hash().Bytes()) })))
	}},
	{name: "large receipts", paths: atEth, mostRate: 300, call: func(s shot) string {
		heavy := s.heavy[s.chain]
		if s.path == gateway && s.oneIn(2) {
			return call("eth_getBlockReceipts", `"%s"`, heavy.BlockHash)
		}
		return call("eth_getTransactionReceipt", `"%s"`, heavy.TxHash)
	}},
	{name: "heavy calls", paths: atEth, mostRate: 2000, call: func(s shot) string {
		return call("eth_call", `%s,"latest"`, s.message(s.work(mostCallGas)))
	}},
	{name: "heavy estimates", paths: atEth, mostRate: 1000, call: func(s shot) string {
		return call("eth_estimateGas", "%s", s.message(s.work(mostGas)))
	}},
	{name: "remote calls", paths: []Path{root, gateway, gateway}, mostRate: 1000, call: func(s shot) string {
		message := s.message(s.there(s.work(4_000_000)))
		if s.path == root {
			return call("sharedseq_call", `{"chainId":"%#x","version":"0x2",%s`, s.chain, message[1:])
		}
		return pick(s.dice, call("eth_call", `%s,"latest"`, message), call("eth_estimateGas", "%s", message))
	}},
	{name: "previews", paths: atGateway, mostRate: 1000, call: func(s shot) string {
		calls := s.list(s.scale(1, 50), func() string { return s.message(pick(s.dice, s.work(500_000), s.logs(400))) })
		return pick(s.dice, call("eth_simulateV1", `{"blockStateCalls":[{"calls":[%s]}]},"latest"`, calls),
			call("eth_createAccessList", `%s,"latest"`, s.message(s.work(mostGas))))
	}},
	{name: "large answers", paths: atEth, mostRate: 1000, call: func(s shot) string {
		return call("eth_call", `%s,"latest"`, s.message(devnet.Tx{To: talker, Data: word(s.scale(10_000, 4_000_000))}))
	}},
	{name: "large inputs", paths: atEth, mostRate: 3000, call: func(s shot) string {
		return call("eth_call", `%s,"latest"`, s.message(devnet.Tx{To: sink, Data: make([]byte, s.scale(4000, 3_000_000))}))
	}},
	{name: "logs", paths: atEth, mostRate: 500, call: func(s shot) string {
		return call("eth_getLogs", `{"fromBlock":"0x1","toBlock":"latest"%s}`, s.criteria())
	}},
	{name: "filters", paths: atGateway, mostRate: 3000, call: func(s shot) string {
		return pick(s.dice, call("eth_newFilter", `{"fromBlock":"0x1"%s}`, s.criteria()), call("eth_newBlockFilter", ""))
	}},
	{name: "subscriptions", paths: []Path{root, gateway}, mostRate: 3000, subscribes: true, call: func(s shot) string {
		if s.path == root {
			return pick(s.dice, call("sharedseq_subscribe", `"subblocks"`), call("sharedseq_subscribe", `"receipts",{"chainId":"%#x"}`, s.chain))
		}
		return pick(s.dice, call("eth_subscribe", `"newHeads"`), call("eth_subscribe", `"logs",{%s}`, strings.TrimPrefix(s.criteria(), ",")))
	}},
	{name: "traces", paths: []Path{root, gateway, gateway}, mostRate: 500, call: func(s shot) string {
		const tracer = `{"tracer":"callTracer","tracerConfig":{"withLog":true}}`
		heavy := s.heavy[s.chain]
		if s.path == root {
			return call("sharedseq_traceTransaction", `"%s"`, heavy.TxHash)
		}
		return pick(s.dice, call("debug_traceTransaction", `"%s",%s`, heavy.TxHash, tracer), call("debug_traceBlockByHash", `"%s",%s`, heavy.BlockHash, tracer),
			call("debug_traceCall", `%s,"latest",%s`, s.message(devnet.Tx{To: nester, Data: word(s.scale(10, mostCallGas/callGas))}), tracer))
	}},

	{name: "sends that pay", paths: atGateway, mostRate: 4000, fresh: true, call: func(s shot) string {
		return send(s.paying(s.payers[s.turn%len(s.payers)], s.anyTx()))
	}},
	{name: "remote sends that pay", paths: atGateway, mostRate: 2000, fresh: true, call: func(s shot) string {
		return send(s.paying(s.payers[s.turn%len(s.payers)], s.there(s.work(2_000_000))))
	}},
	{name: "sends below the base fee", paths: atGateway, mostRate: 3000, fresh: true, call: func(s shot) string { return send(s.underpriced()) }},
	{name: "repeated sends below the base fee", paths: atGateway, mostRate: 5000, call: func(s shot) string { return send(s.underpriced()) }},
	{name: "sends behind gaps", paths: atGateway, mostRate: 3000, fresh: true, call: func(s shot) string {
		tx := pick(s.dice, s.anyTx(), s.there(s.work(2_000_000)))
		tx.Nonce = 1 + uint64(s.turn/len(s.idlers))
		return send(raw(s.idler(), tx))
	}},
	{name: "sends without ether", paths: atEth, mostRate: 3000, fresh: true, call: func(s shot) string {
		return send(raw(devnet.NewAccount(must.Get(crypto.ToECDSA(s.hash().Bytes()))), s.anyTx()))
	}},
	{name: "wallet sessions", paths: []Path{session}, mostRate: 3000, fresh: true, call: func(s shot) string {
		switch s.IntN(4) {
		case 0:
			return call("session_open", "")
		case 1:
			return call("eth_estimateGas", "%s", s.message(s.work(mostGas)))
		}
		return send(raw(s.idler(), s.anyTx()))
	}},

	{name: "bundles that pay", paths: atRoot, mostRate: 2000, fresh: true, call: func(s shot) string {
		return call("sharedseq_sendBundle", `{"items":[%s]}`, s.item(s.paying(s.bundlers[s.turn%len(s.bundlers)], s.anyTx())))
	}},
	{name: "bundles that fail", paths: atRoot, mostRate: 2000, fresh: true, call: func(s shot) string {
		return call("sharedseq_sendBundle", `{"items":[%s]}`, s.failingItems())
	}},
	{name: "simulated bundles", paths: atRoot, mostRate: 1000, call: func(s shot) string {
		return call("sharedseq_simulateBundle", `{"items":[%s]},{"trace":%t}`, s.failingItems(), s.oneIn(2))
	}},
	{name: "bad envelopes", paths: atRoot, mostRate: 5000, call: func(s shot) string {
		return call("sharedseq_sendEncryptedBundle", `"0x%s"`, strings.Repeat(s.hash().Hex()[2:], s.scale(4, 4000)))
	}},

	{name: "unknown methods", paths: anywhere, mostRate: 15_000, call: func(s shot) string {
		return call(pick(s.dice, "eth_", "sharedseq_", "admin_", "")+strings.Repeat("x", s.scale(4, 4000)), "")
	}},
	{name: "bad parameters", paths: anywhere, mostRate: 10_000, call: func(s shot) string {
		n, method := s.scale(10, 500_000), pick(s.dice, "eth_call", "eth_getLogs", "eth_sendRawTransaction")
		if s.path == root {
			method = pick(s.dice, "sharedseq_sendBundle", "sharedseq_sendIntent", "sharedseq_status")
		}
		switch s.IntN(4) {
		case 0:
			return call(method, "[%s0]", strings.Repeat("0,", n))
		case 1:
			return call(method, "%s%s", strings.Repeat("[", min(n, 9000)), strings.Repeat("]", min(n, 9000)))
		case 2:
			return call(method, `{"items":[%s{}]}`, strings.Repeat("{},", n))
		}
		return call(method, `"0x%s"`, strings.Repeat("c0", n))
	}},
	{name: "broken JSON", paths: anywhere, mostRate: 10_000, call: func(s shot) string {
		return `{"jsonrpc":"2.0","id":1,"method":"eth_call","params":[` + strings.Repeat(`{"a":1},`, s.scale(1, 100_000))
	}},
}

func kindNamed(name string) kind {
	return kinds[slices.IndexFunc(kinds, func(k kind) bool { return k.name == name })]
}

// shot is what one call is made from.
type shot struct {
	*world
	dice
	path  Path
	chain uint64
	size  float64
	turn  int // counts the flow's calls
}

func call(method, params string, args ...any) string {
	return `{"jsonrpc":"2.0","id":1,"method":"` + method + `","params":[` + fmt.Sprintf(params, args...) + `]}`
}

func send(tx []byte) string { return call("eth_sendRawTransaction", `"0x%s"`, hex.EncodeToString(tx)) }

func raw(from devnet.Account, tx devnet.Tx) []byte {
	return must.Get(must.Get(from.Sign(tx)).MarshalBinary())
}

func quoted(data []byte) string { return `"0x` + hex.EncodeToString(data) + `"` }

// scale is the number in a range that the call's size stands for.
func (s shot) scale(least, most int) int {
	return int(between(float64(least), float64(most), s.size))
}

func (s shot) hash() (h common.Hash) {
	for i := 0; i < len(h); i += 8 {
		binary.BigEndian.PutUint64(h[i:], s.Uint64())
	}
	return h
}

func (shot) list(n int, item func() string) string {
	items := make([]string, n)
	for i := range items {
		items[i] = item()
	}
	return strings.Join(items, ",")
}

func (s shot) idler() devnet.Account { return s.idlers[s.turn%len(s.idlers)] }

// message is a transaction as eth_call takes it.
func (s shot) message(tx devnet.Tx) string {
	return fmt.Sprintf(`{"from":"%#x","to":"%#x","data":"0x%s"}`, s.idler().Address.Bytes(), tx.To.Bytes(), hex.EncodeToString(tx.Data))
}

// criteria are a filter's further fields: none, some that match few logs, or many addresses that match none.
func (s shot) criteria() string {
	switch s.IntN(3) {
	case 0:
		return ""
	case 1:
		return fmt.Sprintf(`,"address":"%s","topics":[[%s]]`, logger, s.list(s.scale(1, 1000), func() string { return quoted(word(s.IntN(firstLogs))) }))
	}
	return fmt.Sprintf(`,"address":[%s]`, s.list(s.scale(1, 1000), func() string { return quoted(s.hash().Bytes()[:common.AddressLength]) }))
}

func (s shot) work(most int) devnet.Tx {
	gas := s.scale(20_000, most) + s.IntN(1000) // so that calls differ
	return devnet.Tx{Chain: s.chain, To: worker, Data: word(gas), Gas: uint64(gas) + 30_000}
}

func (s shot) logs(most int) devnet.Tx {
	n := s.scale(1, most)
	return devnet.Tx{Chain: s.chain, To: logger, Data: word(n), Gas: uint64(30_000 + n*logGas)}
}

// anyTx is a transfer, or has much work, many logs or a large input.
func (s shot) anyTx() devnet.Tx {
	switch s.IntN(4) {
	case 0:
		return devnet.Transfer(s.chain, 0, common.BytesToAddress(s.hash().Bytes()), common.Big1)
	case 1:
		return s.work(mostGas)
	case 2:
		return s.logs(mostGas / logGas)
	}
	input := append(s.hash().Bytes(), make([]byte, s.scale(100, 120_000))...)
	return devnet.Tx{Chain: s.chain, To: sink, Data: input, Gas: 30_000 + 10*uint64(len(input))}
}

// there has the other chain run a transaction's call.
func (s shot) there(tx devnet.Tx) devnet.Tx {
	tx.Chain = s.chains[0] + s.chains[1] - s.chain
	return devnet.There(s.chain, tx)
}

// underpriced is ready to run but for its fee. Each of an account's first few outbids the one before.
func (s shot) underpriced() []byte {
	tx := pick(s.dice, s.anyTx(), s.there(s.work(2_000_000)))
	tx.FeeCap = big.NewInt(1 << (s.turn / len(s.idlers) % 18))
	tx.Tip = tx.FeeCap
	return raw(s.idler(), tx)
}

func (s shot) item(tx []byte) string {
	return fmt.Sprintf(`{"chainId":"%#x","tx":"0x%s"}`, s.chain, hex.EncodeToString(tx))
}

// failingItems end with a transaction that runs out of gas.
func (s shot) failingItems() string {
	last := devnet.Tx{Chain: s.chain, Nonce: 1, To: worker, Data: word(mostGas), Gas: 30_000}
	return s.item(raw(s.idler(), s.anyTx())) + "," + s.item(raw(s.idler(), last))
}
