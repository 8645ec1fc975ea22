package devnet

import (
	"context"
	"errors"
	"fmt"
	"math/big"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/ethclient"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
)

// VerifyOnL1 deploys a CertificateVerifier on L1 that begins with trust, and has it check an answer: the hand-overs, the
// certificate, and that each transaction succeeded. It returns the receipt of the transaction that checked the certificate.
func (d *Devnet) VerifyOnL1(ctx context.Context, payer Account, trust client.Trust, answer *client.Certified) (*types.Receipt, error) {
	artifact, err := d.artifact("CertificateVerifier")
	if err != nil {
		return nil, err
	}
	l1 := ethclient.NewClient(overHTTP(d.l1.HTTP()))
	calls := [][]byte{append(artifact.Bytecode.Object, trust.VerifierArgs()...)}
	for _, c := range answer.HandOvers {
		calls = append(calls, c.HandOverCall())
	}
	verifier, receipt, err := deployAndCall(ctx, l1, payer, append(calls, answer.Certificate.VerifyCall()))
	if err != nil {
		return nil, fmt.Errorf("CertificateVerifier on L1: %w", err)
	}
	for _, p := range answer.Receipts {
		data, err := answer.Certificate.ReceiptCall(&p)
		if err == nil {
			data, err = l1.CallContract(ctx, ethereum.CallMsg{To: &verifier, Data: data}, receipt.BlockNumber)
		}
		if err == nil && (len(data) < common.HashLength || data[common.HashLength-1] != 1) {
			err = errors.New("it did not succeed")
		}
		if err != nil {
			return nil, fmt.Errorf("CertificateVerifier on L1: transaction %s: %w", p.TxHash, err)
		}
	}
	return receipt, nil
}

// deployAndCall creates a contract from the first data, calls it with the others, and returns the last receipt.
func deployAndCall(ctx context.Context, eth *ethclient.Client, payer Account, calls [][]byte) (contract common.Address, last *types.Receipt, err error) {
	chain, err := eth.ChainID(ctx)
	if err != nil {
		return contract, nil, err
	}
	nonce, err := eth.PendingNonceAt(ctx, payer.Address)
	if err != nil {
		return contract, nil, err
	}
	contract = crypto.CreateAddress(payer.Address, nonce)
	var txs []*types.Transaction
	for i, data := range calls {
		unsigned := &types.DynamicFeeTx{ChainID: chain, Nonce: nonce + uint64(i), GasTipCap: big.NewInt(1e9), GasFeeCap: feeCap, Gas: 5_000_000, Data: data}
		if i > 0 {
			unsigned.To = &contract
		}
		tx, err := types.SignNewTx(payer.Key, types.LatestSignerForChainID(chain), unsigned)
		if err == nil {
			err = eth.SendTransaction(ctx, tx)
		}
		if err != nil {
			return contract, nil, err
		}
		txs = append(txs, tx)
	}
	for i, tx := range txs {
		if last, err = AwaitSuccess(ctx, eth, tx); err != nil {
			return contract, nil, fmt.Errorf("step %d of %d: %w", i+1, len(txs), err)
		}
	}
	return contract, last, nil
}
