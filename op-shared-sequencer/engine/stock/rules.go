package stock

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/big"
	"strings"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/core/vm/program"
	"github.com/ethereum/go-ethereum/params"
	"github.com/ethereum/go-ethereum/rlp"
	"github.com/ethereum/go-ethereum/rpc"

	"github.com/ethereum-optimism/optimism/op-node/rollup"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/jsonrpc"
)

// rule is a rule of execution in which versions of op-reth differ, as op-node has it.
type rule struct {
	name   string
	active func(r *rollup.Config, time uint64) bool
	// probe says whether the client follows the rule after a block. After an error that is not known.
	probe func(ctx context.Context, c jsonrpc.Client, block common.Hash) (bool, error)
}

// inputLimit is the most input that a precompile takes, in bytes. It takes whole elements.
type inputLimit struct {
	precompile byte
	bytes      uint64
	element    uint64
}

var (
	bn256Pairing = inputLimit{0x08, params.Bn256PairingMaxInputSizeKarst, 192}
	blsG1MSM     = inputLimit{0x0c, params.Bls12381G1MulMaxInputSizeLagoon, 160}
	blsG2MSM     = inputLimit{0x0e, params.Bls12381G2MulMaxInputSizeLagoon, 288}
	blsPairing   = inputLimit{0x0f, params.Bls12381PairingMaxInputSizeLagoon, 384}
)

var rules = []rule{
	{"deposits with more than 49,152 bytes of init code run", (*rollup.Config).IsKarst, probeInitCode},
	{"deposits may have more than 2^24 gas", (*rollup.Config).IsKarst, probeDepositGas},
	{"Karst's input limit of bn256Pairing", (*rollup.Config).IsKarst, bn256Pairing.probe},
	{"Lagoon's input limit of BLS12-381 G1MSM", (*rollup.Config).IsLagoon, blsG1MSM.probe},
	{"Lagoon's input limit of BLS12-381 G2MSM", (*rollup.Config).IsLagoon, blsG2MSM.probe},
	{"Lagoon's input limit of BLS12-381 pairing", (*rollup.Config).IsLagoon, blsPairing.probe},
}

// probeRules adds to the report whether the client follows the rules that are in force at its head. Later ones cannot be
// probed: op-reth does not take its rules from a call's timestamp.
func (x *examination) probeRules(ctx context.Context) {
	var followed int
	var others []string
	for _, r := range rules {
		if !r.active(x.cfg.Rollup, x.head.Time) {
			continue
		}
		qctx, cancel := context.WithTimeout(ctx, cmp.Or(x.cfg.CallTimeout, examTime))
		follows, err := r.probe(qctx, x.public, x.head.Hash)
		cancel()
		switch {
		case err != nil:
			x.Unchecked = append(x.Unchecked, fmt.Sprintf("whether its client follows a rule (%s): %s. Check again, or read the client's release notes", r.name, explain(err)))
		case follows:
			followed++
		default:
			others = append(others, r.name)
		}
	}
	if followed > 0 {
		x.Works = append(x.Works, fmt.Sprintf("%d of the %d rules in which clients' versions differ (any other is not in force yet, or has a line of its own)", followed, len(rules)))
	}
	if len(others) > 0 {
		x.Lacks = append(x.Lacks, Lack{Rules, "anybody can make the client and op-node differ about a block, as it does not follow these rules: " +
			strings.Join(others, "; ") + ": expected a newer version of the client", false})
	}
}

// probe calls the precompile with points at infinity. The call at the limit shows that nothing else makes the other fail.
func (l inputLimit) probe(ctx context.Context, c jsonrpc.Client, block common.Hash) (bool, error) {
	atLimit, err := l.takes(ctx, c, block, l.bytes)
	if err != nil {
		return false, err
	}
	if !atLimit {
		return false, errors.New("eth_call: the precompile fails at its limit already")
	}
	pastLimit, err := l.takes(ctx, c, block, l.bytes+l.element)
	return !pastLimit, err
}

// takes says whether the precompile accepts an input of zeros. Init code calls it and returns the outcome, because an error
// of eth_call would not tell a failed precompile from a client that refuses the request.
func (l inputLimit) takes(ctx context.Context, c jsonrpc.Client, block common.Hash, size uint64) (bool, error) {
	code := program.New().StaticCall(nil, common.Address{19: l.precompile}, 0, size, 0, 0).Push(0).Op(vm.MSTORE8).Return(0, 1)
	args := map[string]any{"input": hexutil.Bytes(code.Bytes()), "gas": hexutil.Uint64(params.MaxTxGas)}
	var outcome hexutil.Bytes
	if err := c.CallContext(ctx, &outcome, "eth_call", args, rpc.BlockNumberOrHashWithHash(block, false)); err != nil {
		return false, failed("eth_call", err)
	}
	if len(outcome) != 1 {
		return false, fmt.Errorf("eth_call: %d bytes in the answer, expected 1", len(outcome))
	}
	return outcome[0] == 1, nil
}

func probeInitCode(ctx context.Context, c jsonrpc.Client, block common.Hash) (bool, error) {
	return creates(ctx, c, block, make([]byte, params.MaxInitCodeSize+1), 1_000_000)
}

func probeDepositGas(ctx context.Context, c jsonrpc.Client, block common.Hash) (bool, error) {
	// Memory of 3 MB costs 17.4 million gas.
	return creates(ctx, c, block, program.New().Push(3_000_000).Op(vm.MLOAD).Bytes(), params.MaxTxGas+1_000_000)
}

// creates says whether a deposit's init code runs to its end. No call can be a deposit, and a build could move the client's
// head, so the client traces a block that is made up.
func creates(ctx context.Context, c jsonrpc.Client, block common.Hash, code []byte, gas uint64) (bool, error) {
	var h *types.Header
	if err := c.CallContext(ctx, &h, "eth_getBlockByHash", block, false); err != nil || h == nil {
		return false, failed("eth_getBlockByHash", cmp.Or(err, errors.New("the head is gone")))
	}
	h.ParentHash = block
	h.Number.Add(h.Number, common.Big1)
	h.Time++
	h.GasLimit = max(h.GasLimit, gas)
	deposit := types.NewTx(&types.DepositTx{From: surveyor, Gas: gas, Value: new(big.Int), Data: code})
	raw, err := rlp.EncodeToBytes(types.NewBlockWithHeader(h).WithBody(types.Body{Transactions: types.Transactions{deposit}, Withdrawals: types.Withdrawals{}}))
	if err != nil {
		return false, err
	}
	var traces []struct {
		Result *struct {
			Error string `json:"error"`
		} `json:"result"`
	}
	if err := c.CallContext(ctx, &traces, "debug_traceBlock", hexutil.Bytes(raw), map[string]string{"tracer": "callTracer"}); err != nil {
		return false, failed("debug_traceBlock", err)
	}
	if len(traces) != 1 || traces[0].Result == nil {
		return false, errors.New("debug_traceBlock: no trace of the deposit")
	}
	return traces[0].Result.Error == "", nil
}
