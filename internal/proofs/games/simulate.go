package games

import (
	"context"
	"errors"
	"fmt"
	"math/big"
	"strings"

	"github.com/ethereum/go-ethereum/accounts/abi"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/core/vm/program"
	"github.com/ethereum/go-ethereum/crypto"
)

// The answer of delegator has these words, and then what OPCM has returned or reverted with.
const (
	atMark      = iota * common.HashLength // delegatorMark
	atGasBefore                            // of the delegatecall
	atSuccess
	atGasAfter
	atOutput
)

// delegatorMark shows that the owner's code was replaced. If an RPC ignores overrides, the call of a plain account succeeds too.
var delegatorMark = crypto.Keccak256Hash([]byte("opcm.migrate was simulated"))

// delegator is code for the owner, be it a Safe or a plain account. It delegatecalls OPCM with its input, and never reverts.
func delegator(opcm common.Address) []byte {
	p := program.New().Op(vm.CALLDATASIZE, vm.PUSH0, vm.PUSH0, vm.CALLDATACOPY)
	p.Op(vm.GAS)
	p.Op(vm.PUSH0, vm.PUSH0, vm.CALLDATASIZE, vm.PUSH0).Push(opcm).Op(vm.GAS, vm.DELEGATECALL)
	p.Op(vm.GAS).Push(delegatorMark)
	for _, at := range []int{atMark, atGasAfter, atSuccess, atGasBefore} { // as the stack has them
		p.Push(at).Op(vm.MSTORE)
	}
	p.Op(vm.RETURNDATASIZE, vm.PUSH0).Push(atOutput).Op(vm.RETURNDATACOPY)
	return p.Op(vm.RETURNDATASIZE).Push(atOutput).Op(vm.ADD, vm.PUSH0, vm.RETURN).Bytes()
}

// simulated is the outcome of the owner's delegatecall.
type simulated struct {
	succeeded bool
	output    []byte
}

// simulate returns an error unless the outcome is the contracts' own.
func (m *Migration) simulate(ctx context.Context, l1 L1) (simulated, error) {
	call := map[string]any{"to": m.Owner, "data": hexutil.Bytes(m.Data)}
	overrides := map[common.Address]any{m.Owner: map[string]any{"code": hexutil.Bytes(delegator(m.OPCM))}}
	var answer hexutil.Bytes
	if err := l1.Call(ctx, &answer, "eth_call", call, "latest", overrides); err != nil {
		return simulated{}, err
	}
	word := func(at int) common.Hash { return common.Hash(answer[at:]) }
	if len(answer) < atOutput || word(atMark) != delegatorMark {
		return simulated{}, errors.New("it has ignored the override of the owner's code")
	}
	ran := simulated{succeeded: word(atSuccess) != common.Hash{}, output: answer[atOutput:]}
	// Each frame above the one that runs out of gas keeps a 64th, and a proxy may then revert with a reason of its own.
	had, left := word(atGasBefore).Big(), word(atGasAfter).Big()
	if starved := left.Cmp(new(big.Int).Div(had, big.NewInt(4))) < 0; starved && !ran.succeeded {
		return simulated{}, fmt.Errorf("its %d gas may have been too little", had)
	}
	return ran, nil
}

// requirement is what an error of OPCM means.
type requirement struct {
	unmet string
	// of reads from a SystemConfig what the requirement is about, since the error names no chain. It may be nil.
	of func(r *reader, config common.Address) any
}

func addressOf(getter string) func(*reader, common.Address) any {
	return func(r *reader, config common.Address) any { return r.address(config, getter) }
}

func flagOf(getter string) func(*reader, common.Address) any {
	return func(r *reader, config common.Address) any { return r.flag(config, getter) }
}

// requirements only supply words. An error that they lack refuses the call all the same.
var requirements = map[string]requirement{
	"OPContractsManagerMigrator_ProxyAdminOwnerMismatch()":          {"they need one ProxyAdmin owner", addressOf("proxyAdminOwner()")},
	"OPContractsManagerMigrator_SuperchainConfigMismatch()":         {"they need one SuperchainConfig", addressOf("superchainConfig()")},
	"OPContractsManagerMigrator_CustomGasTokenNotSupported()":       {"a chain has a custom gas token, and not ether as gas", flagOf("isCustomGasToken()")},
	"OPContractsManagerMigrator_SystemPaused()":                     {"a chain is paused", flagOf("paused()")},
	"OPContractsManagerMigrator_SuperchainConfigNeedsUpgrade()":     {unmet: "their SuperchainConfig is older than their OPCM: upgrade it first"},
	"OPContractsManagerMigrator_BridgeHookNotSupported()":           {unmet: "a chain's portal has a bridge hook"},
	"OPContractsManagerMigrator_DisputeGameFinalityDelayMismatch()": {unmet: "they need one finality delay: compare disputeGameFinalityDelaySeconds() of their portals"},
	"OPContractsManagerMigrator_WithdrawalDelayMismatch()":          {unmet: "they need one delay for bonds: compare delay() of their DelayedWETH contracts"},
	"OPContractsManagerMigrator_InteropNotEnabled()":                {unmet: "their OPCM 8 lacks the development feature OPTIMISM_PORTAL_INTEROP: upgrade to op-contracts v9 or later"},
	"OPContractsManagerV2_InvalidUpgradeSequence(string,string)":    {unmet: "they need one release of the contracts"},
}

// obstacle puts into words what OPCM has reverted with.
func (r *reader) obstacle(revert []byte, chains []Chain) string {
	for signature, required := range requirements {
		if len(revert) >= 4 && [4]byte(revert) == [4]byte(crypto.Keccak256([]byte(signature))) {
			return required.unmet + r.values(required, chains)
		}
	}
	if reason, err := abi.UnpackRevert(revert); err == nil {
		return fmt.Sprintf("opcm.migrate reverts with %.300q", reason)
	}
	if len(revert) == 0 {
		return "opcm.migrate reverts without a reason: check that their OPCM has the function " + MigrateSignature()
	}
	return fmt.Sprintf("opcm.migrate reverts with %#.300x: decode that with cast decode-error and the ABI of their release", revert)
}

// values shows what each chain has. The refusal stands without them, so it is empty if L1 does not answer.
func (r *reader) values(required requirement, chains []Chain) string {
	if required.of == nil {
		return ""
	}
	var values []string
	for _, c := range chains {
		values = append(values, fmt.Sprintf("chain %d: %v", c.ID, required.of(r, c.Rollup.L1SystemConfigAddress)))
	}
	if r.err != nil {
		return ""
	}
	return " (" + strings.Join(values, ", ") + ")"
}
