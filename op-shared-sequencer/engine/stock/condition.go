package stock

import (
	"context"
	"fmt"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/params"
	"github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
)

// Check asks the client for storage roots, which the state here does not have. They are compared with those of the parent.
func (s *session) Check(ctx context.Context, cond *types.TransactionConditional) error {
	if cond.Cost() > params.TransactionConditionalMaxCost {
		return s.Session.Check(ctx, cond) // refuses it
	}
	rest := *cond
	rest.KnownAccounts = types.KnownAccounts{}
	roots := map[common.Address]common.Hash{}
	for addr, known := range cond.KnownAccounts {
		if root, ok := known.Root(); ok {
			roots[addr] = root
		} else {
			rest.KnownAccounts[addr] = known
		}
	}
	if err := s.Session.Check(ctx, &rest); err != nil {
		return err
	}
	for addr, want := range roots {
		if err := s.e.checkRoot(ctx, s.host.runner.header.ParentHash, addr, want); err != nil {
			return s.e.Wrap("check a condition", err)
		}
	}
	return nil
}

func (e *Engine) checkRoot(ctx context.Context, block common.Hash, addr common.Address, want common.Hash) error {
	ctx, cancel := context.WithTimeout(ctx, readTime)
	defer cancel()
	var proof struct {
		Root *common.Hash `json:"storageHash"`
	}
	err := e.public.CallContext(ctx, &proof, "eth_getProof", addr, []string{}, rpc.BlockNumberOrHashWithHash(block, false))
	if err != nil {
		return fmt.Errorf("%w: storage root of %s: %w", engine.ErrUnavailable, addr, err)
	}
	if proof.Root == nil {
		return fmt.Errorf("the client gave no storage root of %s", addr)
	}
	got := *proof.Root
	if got == (common.Hash{}) {
		got = types.EmptyRootHash
	}
	if got != want {
		return fmt.Errorf("%w: the storage root of %s is %s, expected %s", engine.ErrCondition, addr, got, want)
	}
	return nil
}
