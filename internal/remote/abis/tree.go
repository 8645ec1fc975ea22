package abis

import (
	"cmp"
	"fmt"
	"io"
	"math/big"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

// predeploys are the contracts that messages and synchronous calls pass through.
var predeploys = map[common.Address]string{
	common.HexToAddress("0x4200000000000000000000000000000000000022"): "CrossL2Inbox",
	common.HexToAddress("0x4200000000000000000000000000000000000023"): "L2ToL2CrossDomainMessenger",
	common.HexToAddress("0x4200000000000000000000000000000000000024"): "SuperchainETHBridge",
	common.HexToAddress("0x4200000000000000000000000000000000000025"): "ETHLiquidity",
	common.HexToAddress("0x4200000000000000000000000000000000000028"): "SuperchainTokenBridge",
	intent.TokenBridge: "TokenBridge",
	client.SyncRouter:  "SyncRouter",
	intent.RouterV2:    "SyncRouterV2",
	intent.Entry:       "SyncIntents",
}

// routerSignal is synccall.Want, by a call of which the routers tell the sequencer what they lack. It has no code.
var routerSignal = common.BytesToAddress(crypto.Keccak256([]byte("SyncRouter.want")))

// functions are those of the predeploys and of tokens, by selector.
var functions = func() map[[4]byte]string {
	const identifier = "(address,uint256,uint256,uint256,uint256)"
	out := map[[4]byte]string{}
	for name, params := range map[string]string{
		"sendMessage": "uint256,address,bytes", "relayMessage": identifier + ",bytes", "validateMessage": identifier + ",bytes32",
		"crossDomainMessageContext": "", "crossDomainMessageSender": "", "crossDomainMessageSource": "",
		"sendETH": "address,uint256", "relayETH": "address,address,uint256", "burn": "", "mint": "uint256",
		"sendERC20": "address,address,uint256,uint256", "transferERC20": "address,address,uint256,uint256", "relayERC20": "address,address,address,uint256",
		"crosschainMint": "address,uint256", "crosschainBurn": "address,uint256",
		"transfer": "address,uint256", "transferFrom": "address,address,uint256", "approve": "address,uint256", "balanceOf": "address",
		"originOf": "address", "proxyOf": "uint256,address", "makeProxy": "uint256,address", "tryCall": "uint256,address,bytes", "callWithValue": "uint256,address,address,uint256,bytes",
	} {
		out[[4]byte(crypto.Keccak256([]byte(name+"("+params+")")))] = name
	}
	return out
}()

// WriteCalls writes calls as the branches of a tree.
func WriteCalls(w io.Writer, calls []client.Frame) {
	writeBelow(w, "  ", &client.Frame{Calls: calls})
}

// writeBelow writes a frame's calls and logs in their order, and then how many calls are missing.
func writeBelow(w io.Writer, indent string, f *client.Frame) {
	left, logs := len(f.Calls)+len(f.Logs), f.Logs
	branch := func(text string) (below string) {
		if left--; left == 0 && f.Omitted == 0 {
			fmt.Fprintln(w, indent+"└─ "+text)
			return indent + "   "
		}
		fmt.Fprintln(w, indent+"├─ "+text)
		return indent + "│  "
	}
	for i := 0; left > 0; {
		if len(logs) > 0 && (i == len(f.Calls) || uint64(logs[0].Position) <= uint64(i)) {
			branch("emit " + cmp.Or(logs[0].Event, fmt.Sprint(logs[0].Topics[:min(1, len(logs[0].Topics))])))
			logs = logs[1:]
		} else {
			writeBelow(w, branch(describeCall(&f.Calls[i])), &f.Calls[i])
			i++
		}
	}
	if f.Omitted > 0 {
		fmt.Fprintf(w, "%s└─ %d more calls\n", indent, uint64(f.Omitted))
	}
}

// DescribeTarget names what is called, and the ether that it gets.
func DescribeTarget(to common.Address, data hexutil.Bytes, wei *big.Int) string {
	return describeDecoded(to, data, "", wei)
}

func describeDecoded(to common.Address, data hexutil.Bytes, function string, wei *big.Int) string {
	line, known := predeploys[to]
	if !known {
		line = to.Hex()
	}
	if len(data) >= 4 {
		name, known := functions[[4]byte(data)]
		if !known {
			name = data[:4].String()
		}
		line += " " + cmp.Or(function, name)
	}
	if wei != nil && wei.Sign() > 0 {
		line += fmt.Sprintf("  %d wei", wei)
	}
	return line
}

// maxResult is how many bytes of a result are printed.
const maxResult = 64

func describeCall(f *client.Frame) string {
	if line, ok := Console(f); ok {
		return "console.log: " + line
	}
	if f.To == routerSignal {
		return "the router's signal that it has no result for this call"
	}
	data, wei := f.Input, f.Value.ToInt()
	switch f.Type {
	case "CREATE", "CREATE2":
		data = nil
	case "DELEGATECALL":
		wei = nil
	}
	line := f.Type + " " + describeDecoded(f.To, data, f.Function, wei)
	if f.Token != nil {
		line = fmt.Sprintf("%s %s  %d of token %s", f.Type, describeDecoded(f.To, data, f.Function, nil), wei, f.Token)
	}
	if f.ChainID != nil {
		line = fmt.Sprintf("chain %d: %s", uint64(*f.ChainID), line)
	}
	if f.Gas+f.GasUsed > 0 { // else it was not traced
		line += fmt.Sprintf("  gas %d", f.GasUsed)
	}
	switch {
	case f.RevertReason != "":
		line += "  reverted: " + f.RevertReason
	case f.Error != "":
		line += "  " + f.Error
	case f.Result != "":
		line += "  returns " + f.Result
	case len(f.Output) > maxResult:
		line += fmt.Sprintf("  returns %s… (%d bytes)", f.Output[:maxResult], len(f.Output))
	case len(f.Output) > 0:
		line += "  returns " + f.Output.String()
	}
	return line
}
