package devnet

import (
	"context"
	"math/big"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
)

// intentSeconds is how long an intent may wait on a slow machine.
const intentSeconds = 300

// RouterDeposit adds to what pays for an account's intents that begin on a chain.
func RouterDeposit(chain uint64, account common.Address, wei *big.Int) Tx {
	return Tx{Chain: chain, Gas: gasToken, To: intent.Router, Value: wei, Data: client.DepositData(account)}
}

// Call is the transaction as a call of an intent.
func (tx Tx) Call() intent.Call {
	return intent.Call{ChainID: tx.Chain, To: tx.To, Value: tx.Value, Data: tx.Data}
}

// SignIntent simulates calls, and signs an intent for them. The user needs a deposit on the chain of the first.
func (d *Devnet) SignIntent(ctx context.Context, user Account, calls ...intent.Call) (*intent.Intent, error) {
	return d.signIntent(ctx, 0, user, calls)
}

// SignIntentV2 is SignIntent for the second router, after EnableIntents.
func (d *Devnet) SignIntentV2(ctx context.Context, user Account, calls ...intent.Call) (*intent.Intent, error) {
	return d.signIntent(ctx, 2, user, calls)
}

func (d *Devnet) signIntent(ctx context.Context, version uint64, user Account, calls []intent.Call) (*intent.Intent, error) {
	in := &intent.Intent{Version: version, User: user.Address, Calls: calls, Deadline: now() + intentSeconds}
	if _, err := d.RPC().PrepareIntent(ctx, in); err != nil {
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
