package client

import (
	"cmp"
	"context"
	"crypto/ecdsa"
	"errors"
	"fmt"
	"math/big"
	"slices"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/holiman/uint256"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

// ErrDelegated says that an account delegates to another contract than the one for intents.
var ErrDelegated = errors.New("delegates to another contract")

// Rollup is what AccountSetup needs of an ethclient.Client.
type Rollup interface {
	ethereum.ChainIDReader
	ethereum.GasEstimator
	ethereum.GasPricer
	ethereum.GasPricer1559
	PendingNonceAt(ctx context.Context, account common.Address) (uint64, error)
	CodeAt(ctx context.Context, account common.Address, block *big.Int) ([]byte, error)
}

// AccountSetup prepares a user and a payer for intents of version 2 on their home chain.
type AccountSetup struct {
	// Payer sends the transaction, and owns the deposit. It is the user, or a sponsor.
	Payer TxSigner
	// Deposit is for fees, in wei. It may be nil.
	Deposit *big.Int
	// User is the key of an account that is to delegate to intent.Account by EIP-7702. It needs no ether, and may be nil.
	User *ecdsa.PrivateKey
	// Replace has the user give up another delegate. Without it, that is ErrDelegated.
	Replace bool
	// MaxTips is the most wei that the transaction may pay in priority fees, which are the chain's RPC's word. Nil is DefaultMaxFee.
	MaxTips *big.Int
}

// Transaction returns one signed transaction that does it all. Errors: ErrDelegated, intent.ErrFeeTooHigh.
func (s AccountSetup) Transaction(ctx context.Context, chain Rollup) (*types.Transaction, error) {
	id, err := chain.ChainID(ctx)
	if err != nil {
		return nil, fmt.Errorf("reading the chain ID: %w", err)
	}
	if code, err := chain.CodeAt(ctx, intent.Entry, nil); err != nil {
		return nil, fmt.Errorf("reading the code of SyncIntents: %w", err)
	} else if len(code) == 0 {
		return nil, fmt.Errorf("chain %d has no SyncIntents at %s: expected a rollup with the second router", id, intent.Entry)
	}
	call := ethereum.CallMsg{From: s.Payer.Address, To: &intent.Entry, Value: s.Deposit, Data: DepositData(s.Payer.Address)}
	if call.AuthorizationList, err = s.authorize(ctx, chain, id); err != nil {
		return nil, err
	}
	nonce, nonceErr := chain.PendingNonceAt(ctx, call.From)
	gas, gasErr := chain.EstimateGas(ctx, call)
	tip, tipErr := chain.SuggestGasTipCap(ctx)
	price, priceErr := chain.SuggestGasPrice(ctx)
	if err := errors.Join(nonceErr, gasErr, tipErr, priceErr); err != nil {
		return nil, fmt.Errorf("preparing the transaction of %s: %w", call.From, err)
	}
	tips, maxTips := new(big.Int).Mul(tip, new(big.Int).SetUint64(gas)), cmp.Or(s.MaxTips, big.NewInt(DefaultMaxFee))
	if tips.Cmp(maxTips) > 0 {
		tooHigh := fmt.Errorf("%w: the chain's RPC asks for priority fees of %s, expected at most %s", intent.ErrFeeTooHigh, input.FormatEther(tips), input.FormatEther(maxTips))
		return nil, fmt.Errorf("%w: ask another, or raise MaxTips (changelog of v0.2.0, step 3 for apps)", tooHigh)
	}
	tx := types.NewTx(&types.DynamicFeeTx{
		ChainID: id, Nonce: nonce, GasTipCap: tip, GasFeeCap: price.Lsh(price, 1), Gas: gas, To: call.To, Value: call.Value, Data: call.Data,
	})
	if s.User != nil {
		wide := uint256.MustFromBig // no panic: these have passed the RPC, whose quantities have 256 bits
		tx = types.NewTx(&types.SetCodeTx{
			ChainID: wide(id), Nonce: nonce, GasTipCap: wide(tip), GasFeeCap: new(uint256.Int).SetBytes(price.Bytes()), Gas: gas, To: *call.To,
			Value: wide(tx.Value()), Data: call.Data, AuthList: call.AuthorizationList,
		})
	}
	return s.Payer.Sign(tx)
}

func (s AccountSetup) authorize(ctx context.Context, chain Rollup, id *big.Int) ([]types.SetCodeAuthorization, error) {
	if s.User == nil {
		return nil, nil
	}
	user := crypto.PubkeyToAddress(s.User.PublicKey)
	code, codeErr := chain.CodeAt(ctx, user, nil)
	nonce, nonceErr := chain.PendingNonceAt(ctx, user)
	if err := errors.Join(codeErr, nonceErr); err != nil {
		return nil, fmt.Errorf("reading the account %s: %w", user, err)
	}
	if to, ok := types.ParseDelegation(code); ok && to != intent.Account && !s.Replace {
		return nil, fmt.Errorf("%s %w, %s", user, ErrDelegated, to)
	}
	if user == s.Payer.Address { // the transaction takes its nonce first
		nonce++
	}
	signed, err := types.SignSetCode(s.User, types.SetCodeAuthorization{ChainID: *uint256.MustFromBig(id), Address: intent.Account, Nonce: nonce})
	return []types.SetCodeAuthorization{signed}, err
}

// DepositData is the data of a transaction to an intent's Verifier, whose value then pays for an account's intents.
func DepositData(account common.Address) []byte {
	return slices.Concat(crypto.Keccak256([]byte("deposit(address)"))[:4], common.LeftPadBytes(account[:], 32))
}
