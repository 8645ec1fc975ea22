package abuse

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/generator"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/workload"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/report"
)

const (
	// walletEvery is the time between two users of a kind. It is no multiple of a subblock's length.
	walletEvery = 1130 * time.Millisecond
	receiptPoll = 100 * time.Millisecond
	// walletPatience is longer than a transaction waits at the sequencer.
	walletPatience = 130 * time.Second
)

var optOut = types.AccessList{{Address: synccall.Want}}

// walletUsers are users of one kind, who each make a remote write.
type walletUsers struct {
	*bench
	accounts []devnet.Account
	optOut   bool

	mu         sync.Mutex
	took       []time.Duration
	lost, told int
}

func (b *bench) walletsOfAKind() int { return 1 + int(b.Each/walletEvery) }

// prepareWallets has the returning users pay once.
func (b *bench) prepareWallets(ctx context.Context) (err error) {
	// A set's users are at a follower, which knows the operators' prices only from their gossip.
	b.front = gatewayOf(slices.Concat(b.followers, b.nodes)[0], b.chain)
	b.returning, err = b.funded(ctx, 2*b.walletsOfAKind())
	if err != nil {
		return err
	}
	if err := b.awaitFunds(ctx, b.returning); err != nil {
		return err
	}
	first := &walletUsers{bench: b, accounts: b.returning}
	flow := first.flow()
	flow.Every = walletEvery / 4
	if err := generator.Run(ctx, flow); err != nil || first.lost == 0 {
		return err
	}
	return fmt.Errorf("%d remote writes were lost without any abuse: the log says why", first.lost)
}

// awaitFunds waits until the users' gateway has seen the last of some accounts funded.
func (b *bench) awaitFunds(ctx context.Context, accounts []devnet.Account) error {
	for generator.Sleep(ctx, receiptPoll) {
		wei, err := b.front.BalanceAt(ctx, accounts[len(accounts)-1].Address, nil)
		if err != nil || wei.Sign() > 0 {
			return err
		}
	}
	return ctx.Err()
}

func (u *walletUsers) flow() generator.Flow {
	return generator.Flow{Open: true, Every: walletEvery, Count: len(u.accounts), Send: func(ctx context.Context, i int) error {
		began := time.Now()
		err := devnet.Within(ctx, walletPatience, func(ctx context.Context) error { return u.write(ctx, u.accounts[i]) })
		u.mu.Lock()
		defer u.mu.Unlock()
		if err != nil {
			u.Devnet.Log.Warn("A wallet's remote write is lost", "err", err)
			u.lost++
		} else {
			u.took = append(u.took, time.Since(began))
		}
		return ctx.Err()
	}}
}

// write offers the usual tip, or the one that a refusal names, and waits for the receipt.
func (u *walletUsers) write(ctx context.Context, from devnet.Account) (err error) {
	tx := devnet.There(u.chain, devnet.Tx{Chain: u.other, To: from.Address, Value: common.Big1})
	if u.optOut {
		tx.AccessList = optOut
	}
	tx.Nonce, err = u.front.PendingNonceAt(ctx, from.Address)
	if err != nil {
		return err
	}
	for {
		signed := must.Get(from.Sign(tx))
		err := u.front.SendTransaction(ctx, signed)
		if err == nil {
			return u.awaitSuccess(ctx, signed.Hash())
		}
		tx.Tip = workload.NamedTip(err)
		if tx.Tip == nil {
			return err
		}
		u.mu.Lock()
		u.told++
		u.mu.Unlock()
	}
}

func (u *walletUsers) awaitSuccess(ctx context.Context, hash common.Hash) error {
	var receipt *struct{ Status hexutil.Uint64 }
	for receipt == nil {
		generator.Sleep(ctx, receiptPoll)
		if err := u.front.Client().CallContext(ctx, &receipt, "eth_getTransactionReceipt", hash); err != nil {
			return err
		}
	}
	if uint64(receipt.Status) != types.ReceiptStatusSuccessful {
		return fmt.Errorf("transaction %s has failed", hash)
	}
	return nil
}

func (u *walletUsers) waits() Waits {
	return Waits{Spread: report.SpreadOf(u.took), Samples: len(u.took), Lost: u.lost, Told: u.told}
}
