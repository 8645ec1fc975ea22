package syncrouter

import (
	"context"
	"crypto/ecdsa"
	"errors"
	"fmt"
	"math/big"
	"strings"
	"time"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"
	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/ethclient"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
)

const receiptPoll = 200 * time.Millisecond

// implementationSlot is where a predeploy's proxy keeps its implementation (EIP-1967).
var implementationSlot = common.HexToHash("0x360894a13ba1a3210667c828492db98dca3e2076cc3735a920a3ca505d382bbc")

var errNoProxy = fmt.Errorf("it lacks the deterministic deployment proxy at %s, which OP Stack chains have from genesis: deploy that first", predeploys.DeterministicDeploymentProxyAddr)

// Deploy creates the router on a chain, and waits for it. It returns the transaction, or nil if the chain has the router already.
func (c *InitCode) Deploy(ctx context.Context, chain *ethclient.Client, id *big.Int, key *ecdsa.PrivateKey) (*common.Hash, error) {
	if has, err := hasCode(ctx, chain, client.SyncRouter); has || err != nil {
		return nil, err
	}
	if err := checkChain(ctx, chain); err != nil {
		return nil, err
	}
	from := crypto.PubkeyToAddress(key.PublicKey)
	unsigned, err := c.transaction(ctx, chain, from)
	if err != nil {
		return nil, err
	}
	tx, err := types.SignNewTx(key, types.LatestSignerForChainID(id), unsigned)
	if err != nil {
		return nil, err
	}
	// Only the chain knows the fee for L1 data, so it judges the balance.
	if err := chain.SendTransaction(ctx, tx); err != nil && strings.Contains(err.Error(), "insufficient funds") {
		return nil, fmt.Errorf("%s has too little ether: send it %s wei, and the fee for %d bytes of L1 data (%w)", from, tx.Cost(), tx.Size(), err)
	} else if err != nil {
		return nil, fmt.Errorf("sending the transaction: %w", err)
	}
	hash := tx.Hash()
	receipt, err := awaitReceipt(ctx, chain, hash)
	if err != nil {
		return nil, fmt.Errorf("transaction %s is sent, and has no receipt yet: run this again later (%w)", hash, err)
	}
	if receipt.Status == types.ReceiptStatusSuccessful {
		return &hash, nil
	}
	if has, err := hasCode(ctx, chain, client.SyncRouter); has || err != nil { // somebody else was first
		return nil, err
	}
	return nil, fmt.Errorf("transaction %s failed, after %d of %d gas", hash, receipt.GasUsed, tx.Gas())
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

func (c *InitCode) transaction(ctx context.Context, chain *ethclient.Client, from common.Address) (*types.DynamicFeeTx, error) {
	nonce, err := chain.NonceAt(ctx, from, nil)
	if err != nil {
		return nil, fmt.Errorf("eth_getTransactionCount: %w", err)
	}
	// A second deployment behind one that is pending would fail, and burn all its gas.
	if pending, err := chain.PendingNonceAt(ctx, from); err != nil {
		return nil, fmt.Errorf("eth_getTransactionCount: %w", err)
	} else if pending > nonce {
		return nil, fmt.Errorf("%s has a pending transaction, which may be this deployment: run this again once it is in a block", from)
	}
	tip, err := chain.SuggestGasTipCap(ctx)
	if err != nil {
		return nil, fmt.Errorf("eth_maxPriorityFeePerGas: %w", err)
	}
	head, err := chain.HeaderByNumber(ctx, nil)
	if err != nil {
		return nil, fmt.Errorf("eth_getBlockByNumber: %w", err)
	}
	if head.BaseFee == nil {
		return nil, errors.New("its blocks have no base fee: expected an OP Stack chain")
	}
	tx := &types.DynamicFeeTx{Nonce: nonce, To: &predeploys.DeterministicDeploymentProxyAddr, Data: c.calldata(), GasTipCap: tip}
	tx.GasFeeCap = new(big.Int).Add(tip, new(big.Int).Lsh(head.BaseFee, 1))
	if tx.Gas, err = chain.EstimateGas(ctx, ethereum.CallMsg{From: from, To: tx.To, Data: tx.Data}); err != nil {
		return nil, fmt.Errorf("eth_estimateGas: %w", err)
	}
	return tx, nil
}

// awaitReceipt outlasts errors: clients also answer with one while they index transactions.
func awaitReceipt(ctx context.Context, chain *ethclient.Client, hash common.Hash) (*types.Receipt, error) {
	for {
		receipt, err := chain.TransactionReceipt(ctx, hash)
		if err == nil {
			return receipt, nil
		}
		select {
		case <-ctx.Done():
			return nil, err
		case <-time.After(receiptPoll):
		}
	}
}
