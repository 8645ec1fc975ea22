package stake

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/ethereum/go-ethereum/common"
	"github.com/lmittmann/w3"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"
)

var (
	funcRecipient = w3.MustNewFunc("RECIPIENT()", "address")
	funcNetwork   = w3.MustNewFunc("WITHDRAWAL_NETWORK()", "uint8")
)

// VaultsAtRisk explains which fee vaults of a chain pay a FeeShareV2, and the way out. It is empty if none does.
// An error says that a client has not told.
func VaultsAtRisk(ctx context.Context, chain any, l2, l1 Caller) (string, error) {
	var found []string
	var unknown error
	known := map[common.Address]bool{} // vaults mostly have one recipient
	for _, vault := range []common.Address{predeploys.SequencerFeeVaultAddr, predeploys.BaseFeeVaultAddr, predeploys.L1FeeVaultAddr, predeploys.OperatorFeeVaultAddr} {
		switch old, err := paysOldShare(ctx, Contract{L1: l2, Address: vault}, l1, known); {
		case old:
			found = append(found, vault.Hex())
		case err != nil && !errors.Is(err, ErrNoContract) && !strings.Contains(strings.ToLower(err.Error()), "revert"):
			unknown = err
		}
	}
	if len(found) == 0 {
		return "", unknown
	}
	return fmt.Sprintf("chain %v: its fee vaults %s pay an old fee share or its distributor, which loses withdrawals once L1 has Amsterdam: "+
		"run registry share again, and give the vaults the new address", chain, strings.Join(found, ", ")), nil
}

// paysOldShare recognises one by its distributor, which has sources and has created it.
func paysOldShare(ctx context.Context, vault Contract, l1 Caller, known map[common.Address]bool) (old bool, _ error) {
	var onL2 uint8
	if err := vault.read(ctx, funcNetwork, nil, &onL2); err != nil || onL2 != 0 {
		return false, err
	}
	share, distributor := Contract{L1: l1}, Contract{L1: l1}
	if err := vault.read(ctx, funcRecipient, nil, &share.Address); err != nil {
		return false, err
	}
	if old, ok := known[share.Address]; ok {
		return old, nil
	}
	defer func() { known[share.Address] = old }()
	if share.read(ctx, funcDueAt, []any{common.Hash{}}, new(uint64)) == nil { // the distributor itself needs too much gas as well
		return true, nil
	}
	if err := share.read(ctx, funcDistributor, nil, &distributor.Address); err != nil {
		return false, err
	}
	var created common.Address
	recipient, bps, err := share.split(ctx)
	if err == nil {
		err = errors.Join(distributor.read(ctx, funcDueAt, []any{common.Hash{}}, new(uint64)), distributor.read(ctx, funcShareOf, []any{recipient, bps}, &created))
	}
	return err == nil && created == share.Address, err
}
