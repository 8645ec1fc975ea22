package devnet

import (
	"context"
	"math/big"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/params"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/generator"
)

// BundleLoad sends bundles over the first two chains: ETH goes to a new account on the other
// one, which spends some of it there, in turns from one and from the other. The last
// transaction of every fourth one reverts, so that nothing of that bundle is executed.
type BundleLoad struct {
	generator *generator.Generator
}

// bundleUser is the development account the bundles are sent from.
const bundleUser = 5

// StartBundles sends perMinute bundles a minute until Stop, each when the one before has come
// to its end.
func (d *Devnet) StartBundles(perMinute int) (*BundleLoad, error) {
	user := MustUser(bundleUser)
	flow := generator.Flow{
		Every: time.Minute / time.Duration(perMinute),
		Send:  func(ctx context.Context, i int) error { return d.sendOver(ctx, user, i) },
	}
	return &BundleLoad{generator.Start(context.Background(), func(err error) { d.log.Debug("Bundle not sent", "err", err) }, flow)}, nil
}

// Stop ends it and returns when nothing is sent any more.
func (l *BundleLoad) Stop() { l.generator.Stop() }

func (d *Devnet) sendOver(ctx context.Context, user Account, i int) error {
	from, to := d.chains[i%2], d.chains[1-i%2]
	fresh := MustFresh()
	amount := big.NewInt(params.Ether / 1000)
	half := new(big.Int).Div(amount, big.NewInt(2))
	b := d.NewBundle().
		Tx(user, SendETH(from, 0, fresh.Address, to, amount)).
		Relay(to).
		Tx(fresh, Transfer(to, 0, user.Address, half))
	if i%4 == 3 {
		b.Tx(user, SendETH(to, 0, common.Address{}, from, amount)) // to nobody: it reverts
	}
	_, err := b.Run(ctx)
	return err
}
