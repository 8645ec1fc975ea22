// Package wallet has honest users who send a transaction through a gateway, and wait for its receipt. It tells a refusal,
// which the user sees at once, from a loss of what the gateway has accepted.
package wallet

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/ethclient"
	"github.com/ethereum/go-ethereum/log"
	"github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/caller"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/generator"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/workload"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/report"
)

const (
	receiptPoll = 100 * time.Millisecond
	// patience is longer than a transaction waits at the sequencer.
	patience = 130 * time.Second
)

// Waits are those of one kind of users, in milliseconds.
type Waits struct {
	report.Spread
	Samples int `json:"samples"`
	Lost    int `json:"lost"`              // accepted, and then failed, expired or dropped
	Refused int `json:"refused"`           // not accepted, after the retries of the user's library. Some got no answer in its time
	Retries int `json:"retries,omitempty"` // requests that libraries have repeated, also reads
	Told    int `json:"told,omitempty"`    // refusals that have named a tip, which the user has then paid
	// LastLoss is what the user has last heard of the last request that was lost, if that is known.
	LastLoss string `json:"lastLoss,omitempty"`
}

// Mishaps lists what has not gone smoothly. Each entry begins with a comma.
func (w Waits) Mishaps() (text string) {
	all := w.Samples + w.Lost + w.Refused
	if w.Told > 0 {
		text += fmt.Sprintf(", %d told a tip", w.Told)
	}
	if w.Retries > 0 {
		text += fmt.Sprintf(", %d retries", w.Retries)
	}
	if w.Refused > 0 {
		text += fmt.Sprintf(", %d of %d refused", w.Refused, all)
	}
	if w.Lost > 0 {
		text += fmt.Sprintf(", %d of %d lost", w.Lost, all)
	}
	return text
}

// InBlocks is the median and the p99, with the mishaps.
func (w Waits) InBlocks(seconds uint64) string {
	block := float64(1000 * seconds)
	return fmt.Sprintf("%.1f / %.1f%s", w.P50/block, w.P99/block, w.Mishaps())
}

// Users are of one kind. They are safe for concurrent use.
type Users struct {
	Log log.Logger

	retries, told, refused, lost atomic.Int64

	mu   sync.Mutex
	took []time.Duration
}

// Write has a user send a transaction with its next nonce to a gateway's URL. The user's number decides its address and its library.
func (u *Users) Write(ctx context.Context, gateway string, number int, from devnet.Account, tx devnet.Tx) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	front := ethclient.NewClient(caller.Caller{Address: caller.User(number), Library: caller.OfWallet(number), Retries: &u.retries}.Dial(gateway))
	began := time.Now()
	hash, err := u.send(ctx, front, from, tx)
	if err != nil {
		u.Log.Warn("A wallet's write is refused", "err", err)
		u.refused.Add(1)
		return
	}
	if err := awaitSuccess(ctx, front, hash); err != nil {
		u.Log.Warn("A wallet's write is lost", "tx", hash, "err", err)
		u.lost.Add(1)
		return
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.took = append(u.took, time.Since(began))
}

// send offers the usual tip, or the one that a refusal names.
func (u *Users) send(ctx context.Context, front *ethclient.Client, from devnet.Account, tx devnet.Tx) (_ common.Hash, err error) {
	tx.Nonce, err = front.PendingNonceAt(ctx, from.Address)
	if err != nil {
		return common.Hash{}, err
	}
	for {
		signed := must.Get(from.Sign(tx))
		err := front.SendTransaction(ctx, signed)
		tx.Tip = workload.NamedTip(err)
		if tx.Tip == nil {
			return signed.Hash(), err
		}
		u.told.Add(1)
	}
}

// awaitSuccess goes on asking when a question is refused or not answered, which says nothing of the transaction.
func awaitSuccess(ctx context.Context, front *ethclient.Client, hash common.Hash) error {
	var receipt *struct{ Status hexutil.Uint64 }
	for receipt == nil {
		if !generator.Sleep(ctx, receiptPoll) {
			return fmt.Errorf("it has no receipt: %w", ctx.Err())
		}
		err := front.Client().CallContext(ctx, &receipt, "eth_getTransactionReceipt", hash)
		if _, answered := errors.AsType[rpc.Error](err); answered && !caller.Refused(err) {
			return err
		}
	}
	if uint64(receipt.Status) != types.ReceiptStatusSuccessful {
		return errors.New("it has failed")
	}
	return nil
}

// Waits are those of the writes that have ended.
func (u *Users) Waits() Waits {
	u.mu.Lock()
	defer u.mu.Unlock()
	return Waits{
		Spread: report.SpreadOf(u.took), Samples: len(u.took),
		Lost: int(u.lost.Load()), Refused: int(u.refused.Load()), Retries: int(u.retries.Load()), Told: int(u.told.Load()),
	}
}
