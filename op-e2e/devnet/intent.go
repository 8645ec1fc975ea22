package devnet

import (
	"context"
	"math/big"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/params"
	"github.com/holiman/uint256"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
)

// intentSeconds is how long an intent may wait on a slow machine.
const intentSeconds = 300

// RouterDeposit adds to what pays for an account's intents that begin on a chain.
func RouterDeposit(chain uint64, account common.Address, wei *big.Int) Tx {
	return Tx{Chain: chain, Gas: gasToken, To: intent.Entry, Value: wei, Data: client.DepositData(account)}
}

// Enabling delegates a new account to SyncAccount, and adds to the deposit of its payer. Any other account can send it.
func Enabling(chain uint64, user Account, payer common.Address, deposit *big.Int) Tx {
	return RouterDeposit(chain, payer, deposit).enabling(user, 0)
}

// enabling adds a user's delegation to SyncAccount.
func (tx Tx) enabling(user Account, nonce uint64) Tx {
	delegation := types.SetCodeAuthorization{ChainID: *uint256.NewInt(tx.Chain), Address: intent.Account, Nonce: nonce}
	tx.delegations = []types.SetCodeAuthorization{must.Get(types.SignSetCode(user.Key, delegation))}
	return tx
}

// Call is the transaction as a call of an intent.
func (tx Tx) Call() intent.Call {
	return intent.Call{ChainID: tx.Chain, To: tx.To, Value: tx.Value, Data: tx.Data}
}

// SignIntentV2 is SignIntent.
func (d *Devnet) SignIntentV2(ctx context.Context, user Account, calls ...intent.Call) (*intent.Intent, error) {
	return d.SignIntent(ctx, user, calls...)
}

// SignIntent simulates calls, and signs an intent for them. The user needs EnableIntents on the chain of the first.
func (d *Devnet) SignIntent(ctx context.Context, user Account, calls ...intent.Call) (*intent.Intent, error) {
	in := &intent.Intent{User: user.Address, Calls: calls, Deadline: now() + intentSeconds}
	if _, err := d.RPC().PrepareIntentUpTo(ctx, in, big.NewInt(params.Ether)); err != nil {
		return nil, err
	}
	return in, in.Sign(user.Key)
}

// SendIntent sends a signed intent, and returns the hash of its bundle.
func (d *Devnet) SendIntent(ctx context.Context, in *intent.Intent) (common.Hash, error) {
	sent, err := d.RPC().SendIntent(ctx, in)
	if err != nil {
		return common.Hash{}, err
	}
	return sent.BundleHash, nil
}

// RunIntent is Bundle.Run for a signed intent.
func (d *Devnet) RunIntent(ctx context.Context, in *intent.Intent) (*rpc.BundleStatus, error) {
	hash, err := d.SendIntent(ctx, in)
	if err != nil {
		return nil, err
	}
	return d.AwaitBundle(ctx, hash)
}
