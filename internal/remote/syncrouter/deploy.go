package syncrouter

import (
	"context"
	"errors"
	"fmt"
	"math/big"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/ethclient"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/transact"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/keys"
)

// ImplementationSlot is where a predeploy's proxy keeps its implementation (EIP-1967).
var ImplementationSlot = common.HexToHash("0x360894a13ba1a3210667c828492db98dca3e2076cc3735a920a3ca505d382bbc")

var errNoProxy = fmt.Errorf("it lacks the deterministic deployment proxy at %s, which OP Stack chains have from genesis: deploy that first", predeploys.DeterministicDeploymentProxyAddr)

// ErrCustomGasToken is why a chain cannot take part in synchronous calls.
var ErrCustomGasToken = errors.New("it has a custom gas token, which synchronous calls would trade for ether one to one")

// Deployed is a contract that a chain has.
type Deployed struct {
	Contract
	// Transaction is nil if the chain had it already.
	Transaction *common.Hash `json:"transaction,omitempty"`
}

// Deploy creates the contracts that a chain lacks, and waits for them. After an error it returns those before it.
func (c *InitCode) Deploy(ctx context.Context, chain *ethclient.Client, id *big.Int, key keys.Key) (done []Deployed, _ error) {
	if err := checkGasToken(ctx, chain.Client().CallContext); err != nil {
		return nil, err
	}
	for _, p := range c.parts {
		hash, err := p.deploy(ctx, chain, id, key)
		if err != nil {
			return done, err
		}
		done = append(done, Deployed{p.Contract, hash})
	}
	return done, nil
}

// Caller calls a method of a chain's RPC.
type Caller func(ctx context.Context, result any, method string, args ...any) error

// Missing names the contracts that a chain lacks. Errors: ErrCustomGasToken, and those of call.
func Missing(ctx context.Context, call Caller) (names []string, _ error) {
	for _, c := range Contracts {
		var code hexutil.Bytes
		if err := call(ctx, &code, "eth_getCode", c.Address, "latest"); err != nil {
			return nil, err
		}
		if len(code) == 0 {
			names = append(names, c.Name)
		}
	}
	return names, checkGasToken(ctx, call)
}

func checkGasToken(ctx context.Context, call Caller) error {
	var custom hexutil.Bytes
	question := map[string]any{"to": predeploys.L1BlockAddr, "data": hexutil.Bytes(crypto.Keccak256([]byte("isCustomGasToken()"))[:4])}
	if err := call(ctx, &custom, "eth_call", question, "latest"); err != nil {
		return fmt.Errorf("eth_call of L1Block.isCustomGasToken: %w", err)
	}
	if common.BytesToHash(custom) != (common.Hash{}) {
		return ErrCustomGasToken
	}
	return nil
}

func (p part) deploy(ctx context.Context, chain *ethclient.Client, id *big.Int, key keys.Key) (*common.Hash, error) {
	if has, err := hasCode(ctx, chain, p.Address); has || err != nil {
		return nil, err
	}
	if err := checkChain(ctx, chain); err != nil {
		return nil, err
	}
	hash, err := transact.Send(ctx, chain, id, key, transact.Call{What: "deploy " + p.Name, To: predeploys.DeterministicDeploymentProxyAddr, Data: p.code.Calldata()})
	if err == nil {
		return &hash, nil
	}
	if errors.Is(err, transact.ErrFailed) {
		if has, err := hasCode(ctx, chain, p.Address); has || err != nil { // somebody else was first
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
		implementation, err := chain.StorageAt(ctx, p.address, ImplementationSlot, nil)
		if err != nil {
			return fmt.Errorf("eth_getStorageAt: %w", err)
		}
		if common.BytesToHash(implementation) == (common.Hash{}) {
			return fmt.Errorf("it lacks the interop predeploy %s at %s: expected a rollup that has activated Lagoon, in a dependency set with others", p.name, p.address)
		}
	}
	return nil
}
