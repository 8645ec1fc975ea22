package upgrades

import (
	"context"
	"errors"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"
	"github.com/ethereum-optimism/optimism/op-node/rollup"
)

// Crossed compares the size of a chain's dependency set with whether Lagoon has given the chain interop contracts.
func Crossed(r *rollup.Config, setSize int, interop bool) []Risk {
	switch {
	case setSize > 1 && !interop:
		return []Risk{Riskf(Certain, r.L2ChainID, "it crossed Lagoon alone, and has no interop contracts. With a dependency set of %d chains, "+
			"op-node derives another first block of Lagoon: give it a dependency set of its own", setSize)}
	case setSize == 1 && interop:
		return []Risk{Riskf(Certain, r.L2ChainID, "it crossed Lagoon with other chains. Alone in its dependency set, "+
			"op-node derives another first block of Lagoon: give it the dependency set of the chain's other nodes")}
	}
	return nil
}

// OfCrossing is Crossed for a client whose crossing is final. Until then, derivation replaces a wrong first block of Lagoon.
func (c Client) OfCrossing(ctx context.Context, setSize int) ([]Risk, error) {
	at := c.Chain.LagoonTime
	if at == nil || *at <= c.Chain.Genesis.L2Time {
		return nil, nil
	}
	var final *struct{ Timestamp hexutil.Uint64 }
	if err := c.Engine.Call(ctx, &final, "eth_getBlockByNumber", "finalized", false); err != nil {
		return nil, err
	}
	if final == nil {
		return nil, errors.New("it has no finalized block")
	}
	if uint64(final.Timestamp) < *at {
		return nil, nil
	}
	interop, err := c.Engine.HasInbox(ctx)
	if err != nil {
		return nil, err
	}
	return Crossed(c.Chain, setSize, interop), nil
}

// HasInbox asks the proxy of CrossL2Inbox, which answers the zero address itself. The Engine API's port need not serve storage.
func (e Endpoint) HasInbox(ctx context.Context) (bool, error) {
	call := map[string]any{"from": common.Address{}, "to": predeploys.CrossL2InboxAddr, "data": hexutil.Bytes(crypto.Keccak256([]byte("implementation()"))[:4])}
	var implementation hexutil.Bytes
	err := e.Call(ctx, &implementation, "eth_call", call, "latest")
	return common.BytesToHash(implementation) != common.Hash{}, err
}
