package stake

import (
	"context"
	"errors"
	"fmt"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// Why a set cannot follow a registry, besides ErrNoContract.
var (
	ErrOtherSet     = errors.New("it is the registry of another set")
	ErrOtherVersion = errors.New("registry-version is not its version")
)

// Check says whether the set could follow the registry of proposed parameters.
func (w *Watch) Check(ctx context.Context, proposed protocol.Params) error {
	w.mu.Lock()
	l1 := w.l1
	w.mu.Unlock()
	if l1 == nil {
		return errors.New("the node is still starting")
	}
	return checkAdoption(ctx, l1, w.cfg.Set, proposed)
}

// checkAdoption says whether a set can follow the registry of some parameters. As another version, the set would misread its
// entries, and certify no pay and no exit. The set's state must not depend on L1, so this decides only what one operator
// approves, proposes and votes for.
func checkAdoption(ctx context.Context, l1 Caller, set common.Hash, p protocol.Params) error {
	c := Contract{L1: l1, Address: p.Registry}
	id, err := c.SetID(ctx)
	if err != nil {
		return err
	}
	if id != set {
		return fmt.Errorf("%s: %w: %s, expected %s", c.Address, ErrOtherSet, id, set)
	}
	terms, err := c.readRaw(ctx, funcTerms, nil, nil, nil, nil, nil, nil)
	switch asSecond := p.RegistryVersion == protocol.RegistryV2; {
	case err != nil:
		return err
	case isSecond(terms) && !asSecond:
		return fmt.Errorf("%s: %w: expected registry-version=2, which takes protocol version %d", c.Address, ErrOtherVersion, protocol.V3)
	case !isSecond(terms) && asSecond:
		return fmt.Errorf("%s: %w: expected registry-version=1", c.Address, ErrOtherVersion)
	}
	return nil
}
