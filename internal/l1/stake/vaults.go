package stake

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/rpc"
	"github.com/lmittmann/w3"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"
)

var (
	funcRecipient = w3.MustNewFunc("RECIPIENT()", "address")
	funcNetwork   = w3.MustNewFunc("WITHDRAWAL_NETWORK()", "uint8")
)

// VaultsAtRisk explains which fee vaults of a chain pay a FeeShareV2, and the way out. It is empty if none does.
// An error says that a client has not told about some vault. The text then has those that are known.
func VaultsAtRisk(ctx context.Context, chain any, l2, l1 Caller) (string, error) {
	var found []string
	var unknown error
	known := map[common.Address]bool{} // vaults mostly have one recipient
	for _, vault := range []common.Address{predeploys.SequencerFeeVaultAddr, predeploys.BaseFeeVaultAddr, predeploys.L1FeeVaultAddr, predeploys.OperatorFeeVaultAddr} {
		old, err := paysOldShare(ctx, Contract{L1: l2, Address: vault}, l1, known)
		if err != nil {
			unknown = err
		}
		if old {
			found = append(found, vault.Hex())
		}
	}
	if len(found) == 0 {
		return "", unknown
	}
	return fmt.Sprintf("chain %v: its fee vaults %s pay an old fee share or its distributor, which loses withdrawals once L1 has Amsterdam: "+
		"run registry share again, and give the vaults the new address", chain, strings.Join(found, ", ")), unknown
}

func paysOldShare(ctx context.Context, vault Contract, l1 Caller, known map[common.Address]bool) (bool, error) {
	var onL2 uint8
	if has, err := vault.answers(ctx, funcNetwork, nil, &onL2); !has || onL2 != 0 {
		return false, err
	}
	recipient := Contract{L1: l1}
	if has, err := vault.answers(ctx, funcRecipient, nil, &recipient.Address); !has {
		return false, err
	}
	if old, ok := known[recipient.Address]; ok {
		return old, nil
	}
	old, err := isOldShare(ctx, recipient)
	if err == nil {
		known[recipient.Address] = old
	}
	return old, err
}

// isOldShare recognises one by its distributor, which has sources and has created it.
func isOldShare(ctx context.Context, share Contract) (bool, error) {
	hasSources := func(c Contract) (bool, error) { return c.answers(ctx, funcDueAt, []any{common.Hash{}}, new(uint64)) }
	if is, err := hasSources(share); is || err != nil { // the distributor itself needs too much gas as well
		return is, err
	}
	distributor := Contract{L1: share.L1}
	if has, err := share.answers(ctx, funcDistributor, nil, &distributor.Address); !has {
		return false, err
	}
	if has, err := hasSources(distributor); !has {
		return false, err
	}
	var recipient, created common.Address
	var bps uint16
	if has, err := share.answers(ctx, funcRecipient, nil, &recipient); !has {
		return false, err
	}
	if has, err := share.answers(ctx, funcBPS, nil, &bps); !has {
		return false, err
	}
	has, err := distributor.answers(ctx, funcShareOf, []any{recipient, bps}, &created)
	return has && created == share.Address, err
}

// answers reads a function of a contract that may be of any kind. It is false if the contract has no such function,
// and fails only if the client has not run the call.
func (c Contract) answers(ctx context.Context, f *w3.Func, args []any, out ...any) (bool, error) {
	input, err := f.EncodeArgs(args...)
	if err != nil {
		return false, err
	}
	output, err := c.L1.CallContract(ctx, ethereum.CallMsg{To: &c.Address, Data: input}, c.Block)
	if answer, ok := errors.AsType[rpc.Error](err); ok && strings.Contains(strings.ToLower(answer.Error()), "revert") {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("%s of %s: %w", f.Signature, c.Address, err)
	}
	return len(output) > 0 && f.DecodeReturns(output, out...) == nil, nil
}
