package abuse

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/generator"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/wallet"
)

// walletEvery is the time between two users of a kind. It is no multiple of a subblock's length.
const walletEvery = 1130 * time.Millisecond

var optOut = types.AccessList{{Address: synccall.Want}}

// walletUsers are users of one kind, who each make a remote write.
type walletUsers struct {
	wallet.Users
	bench  *bench
	users  []user
	optOut bool
}

func (b *bench) walletUsers(users []user, optOut bool) *walletUsers {
	return &walletUsers{Users: wallet.Users{Log: b.Devnet.Log}, bench: b, users: users, optOut: optOut}
}

func walletsOfAKind(lasts time.Duration) int { return 1 + int(lasts/walletEvery) }

// prepareWallets has the returning users pay once. A node that has just started may refuse some, who then try again.
func (b *bench) prepareWallets(ctx context.Context) error {
	const attempts = 5
	users := slices.Concat(b.returning, b.optedOut)
	return generator.Run(ctx, generator.Flow{Open: true, Every: walletEvery / 8, Count: len(users), Send: func(ctx context.Context, i int) error {
		one := b.walletUsers(users[i:i+1], false)
		for range attempts {
			one.write(ctx, 0)
			if w := one.Waits(); w.Samples > 0 {
				return nil
			} else if w.Lost > 0 {
				break
			}
		}
		return fmt.Errorf("a wallet's remote writes without any abuse%s: the log says why", one.Waits().Mishaps())
	}})
}

func (u *walletUsers) flow() generator.Flow {
	return generator.Flow{Open: true, Every: walletEvery, Count: len(u.users), Send: func(ctx context.Context, i int) error {
		u.write(ctx, i)
		return ctx.Err()
	}}
}

func (u *walletUsers) write(ctx context.Context, i int) {
	from := u.users[i]
	tx := devnet.There(u.bench.chain, devnet.Tx{Chain: u.bench.other, To: from.Address, Value: common.Big1})
	if u.optOut {
		tx.AccessList = optOut
	}
	u.Write(ctx, u.bench.front(), from.number, from.Account, tx)
}

// front is the URL of the wallets' gateway. A set's users are at a follower, which knows the operators' prices only from their gossip.
func (b *bench) front() string { return gatewayOf(slices.Concat(b.followers, b.nodes)[0], b.chain) }
