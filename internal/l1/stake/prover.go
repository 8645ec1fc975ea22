package stake

import (
	"context"
	"errors"
	"fmt"
	"math/big"
	"slices"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/log"
	"github.com/lmittmann/w3"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
)

// Proof is a call of the registry that slashes an operator. The SlashCall methods of package client make the data.
type Proof struct {
	Operator common.Address
	Data     []byte
}

// Simulator is an L1 node. *ethclient.Client implements it.
type Simulator interface {
	Caller
	ethereum.GasEstimator
}

// Prover submits evidence to a registry. It stores nothing: the registry says what is left to do. Not for concurrent use.
type Prover struct {
	// From pays the gas, and gets the rewards.
	From common.Address
	// Send sends a transaction of From, and waits for its receipt. It takes the nonce from L1's newest block, so that it
	// replaces a transaction that an earlier call or process has left pending.
	Send func(ctx context.Context, to common.Address, data []byte, gas uint64) (*types.Receipt, error)
	Log  log.Logger

	// failed are those whose transaction reverted. Another one could lose its gas in the same way.
	failed map[[2]common.Address]bool
}

var (
	funcBondOf  = w3.MustNewFunc("operators(address)", "address,uint8,uint64,uint128,uint64")
	funcAtStake = w3.MustNewFunc("atStake(address)", "uint256")
)

// Submit slashes each operator that has a bond. Call it again from time to time, also after success: an L1 reorg can
// undo a slashing, and an operator can post a bond later.
func (p *Prover) Submit(ctx context.Context, l1 Simulator, registry common.Address, proofs []Proof) error {
	var errs []error
	tried := map[common.Address]bool{}
	for _, proof := range proofs {
		if tried[proof.Operator] {
			continue
		}
		tried[proof.Operator] = true
		if err := p.submit(ctx, l1, registry, proof); err != nil {
			errs = append(errs, fmt.Errorf("slashing %s: %w", proof.Operator, err))
		}
	}
	return errors.Join(errs...)
}

func (p *Prover) submit(ctx context.Context, l1 Simulator, registry common.Address, proof Proof) error {
	if bond, err := (Contract{L1: l1, Address: registry}).AtStake(ctx, proof.Operator); err != nil || bond.Sign() == 0 {
		return err
	}
	key := [2]common.Address{registry, proof.Operator}
	if p.failed[key] {
		return errors.New("its transaction reverted, and it still has a bond: restart op-node to try again")
	}
	gas, err := l1.EstimateGas(ctx, ethereum.CallMsg{From: p.From, To: &registry, Data: proof.Data})
	if err != nil {
		return fmt.Errorf("simulation: %w", err)
	}
	// The call costs more if the state changes before it runs.
	receipt, err := p.Send(ctx, registry, proof.Data, gas+gas/2)
	if err != nil {
		return fmt.Errorf("transaction of %s, which needs ETH on L1: %w", p.From, err)
	}
	if receipt.Status == types.ReceiptStatusSuccessful {
		p.Log.Warn("Operator is slashed", "operator", proof.Operator, "tx", receipt.TxHash, "prover", p.From)
		return nil
	}
	if p.failed == nil {
		p.failed = map[[2]common.Address]bool{}
	}
	p.failed[key] = true
	p.Log.Info("Slashing reverted: another prover may have been first", "operator", proof.Operator, "tx", receipt.TxHash)
	return nil
}

// AtStake returns the bond that evidence against a key would slash in a registry.
func (c Contract) AtStake(ctx context.Context, operator common.Address) (*big.Int, error) {
	bond := new(big.Int)
	var status uint8
	err := c.read(ctx, funcBondOf, []any{operator}, nil, &status, nil, bond, nil)
	if err == nil && int(status) == slices.Index(statuses, client.BondReplaced) {
		err = c.read(ctx, funcAtStake, []any{operator}, bond)
	}
	return bond, err
}
