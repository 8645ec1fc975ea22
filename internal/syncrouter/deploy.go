package syncrouter

import (
	"context"
	"errors"
	"fmt"
	"math/big"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/ethclient"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/keys"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/transact"
)

// implementationSlot is where a predeploy's proxy keeps its implementation (EIP-1967).
var implementationSlot = common.HexToHash("0x360894a13ba1a3210667c828492db98dca3e2076cc3735a920a3ca505d382bbc")

var errNoProxy = fmt.Errorf("it lacks the deterministic deployment proxy at %s, which OP Stack chains have from genesis: deploy that first", predeploys.DeterministicDeploymentProxyAddr)

// Deploy creates the router on a chain, and waits for it. It returns the transaction, or nil if the chain has the router already.
func (c *InitCode) Deploy(ctx context.Context, chain *ethclient.Client, id *big.Int, key keys.Key) (*common.Hash, error) {
	if has, err := hasCode(ctx, chain, client.SyncRouter); has || err != nil {
		return nil, err
	}
	if err := checkChain(ctx, chain); err != nil {
		return nil, err
	}
	hash, err := transact.Send(ctx, chain, id, key, transact.Call{What: "deploy the router", To: predeploys.DeterministicDeploymentProxyAddr, Data: c.code.Calldata()})
	if err == nil {
		return &hash, nil
	}
	if errors.Is(err, transact.ErrFailed) {
		if has, err := hasCode(ctx, chain, client.SyncRouter); has || err != nil { // somebody else was first
			return nil, err
		}
	}
	return nil, err
}

func hasCode(ctx context.Context, chain *ethclient.Client, address common.Address) (bool, error) {
	code, err := chain.CodeAt(ctx, address, nil)
	if err != nil {
		return false, fmt.Errorf("eth_getCode: %w", err)
	}
	return len(code) > 0, nil
}

// checkChain says whether the chain has what the deployment and the router need.
func checkChain(ctx context.Context, chain *ethclient.Client) error {
	if has, err := hasCode(ctx, chain, predeploys.DeterministicDeploymentProxyAddr); err != nil {
		return err
	} else if !has {
		return errNoProxy
	}
	for _, p := range []struct {
		name    string
		address common.Address
	}{{"CrossL2Inbox", predeploys.CrossL2InboxAddr}, {"L2ToL2CrossDomainMessenger", predeploys.L2toL2CrossDomainMessengerAddr}} {
		// Every predeploy's address has a proxy, also before the upgrade that gives it an implementation.
		implementation, err := chain.StorageAt(ctx, p.address, implementationSlot, nil)
		if err != nil {
			return fmt.Errorf("eth_getStorageAt: %w", err)
		}
		if common.BytesToHash(implementation) == (common.Hash{}) {
			return fmt.Errorf("it lacks the interop predeploy %s at %s: expected a rollup that has activated Lagoon, in a dependency set with others", p.name, p.address)
		}
	}
	return nil
}
