package workload

import (
	"context"
	"crypto/rand"
	"fmt"
	"math/big"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/params"
	"golang.org/x/sync/errgroup"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/generator"
)

// Four transactions of a crowd fill a block: its gas, or the bytes that op-batcher's tightest throttle leaves.
const (
	crowdGas   = 14_900_000
	crowdBytes = 450
	crowdSize  = 16 // op-reth takes as many transactions of the funder
	bundlers   = 11 // of those
	// crowdFeeCap keeps the base fee below what other users pay, however long blocks are full.
	crowdFeeCap = 8 * params.GWei
	crowdPoll   = 500 * time.Millisecond
	crowdResend = 10 * time.Second // as a fault may have lost a transaction
)

// bulky is a transaction whose data cannot be compressed.
func bulky(tx devnet.Tx, bytes int) devnet.Tx {
	tx.Data = make([]byte, bytes)
	_, _ = rand.Read(tx.Data) // it never fails
	tx.Gas = 1_000_000
	return tx
}

// Crowd is accounts that ask for more room than a chain's blocks have. Their requests are in no history.
type Crowd struct {
	w       *Workload
	chain   uint64
	members []devnet.Account
}

// NewCrowd returns when an unused account of the development mnemonic has funded the crowd.
func (w *Workload) NewCrowd(ctx context.Context, chain, funder uint64) (*Crowd, error) {
	c := &Crowd{w: w, chain: chain, members: make([]devnet.Account, crowdSize)}
	from := devnet.MustUser(funder)
	operator := w.operators[0]
	funds := new(big.Int).Mul(big.NewInt(500), big.NewInt(params.Ether))
	for i := range c.members {
		c.members[i] = devnet.MustFresh()
		if err := operator.post(ctx, from, devnet.Transfer(chain, uint64(i), c.members[i].Address, funds), false); err != nil {
			return nil, fmt.Errorf("funding a crowd on chain %d: %w", chain, err)
		}
	}
	return c, devnet.WaitFor(ctx, "a crowd's funds", func(ctx context.Context) (bool, error) {
		nonce, err := operator.engines[chain].NonceAt(ctx, from.Address, nil)
		return nonce == crowdSize, err
	})
}

// Press has each member keep one transaction waiting, which takes much gas or else many bytes. With bundles, most send it as one.
func (c *Crowd) Press(ctx context.Context, gas, bundles bool) *generator.Generator {
	var flows []generator.Flow
	for i, member := range c.members {
		operator := c.w.operators[i%len(c.w.operators)]
		tx := devnet.Burn(c.chain, crowdGas)
		if !gas {
			tx = bulky(devnet.Tx{Chain: c.chain, To: member.Address}, crowdBytes)
		}
		tx.Tip, tx.FeeCap = big.NewInt(1e6*int64(1+i%3)), big.NewInt(crowdFeeCap) // each side outbids some of the other
		var sent time.Time
		flows = append(flows, generator.Flow{Every: crowdPoll, Send: func(ctx context.Context, _ int) error {
			ctx, cancel := context.WithTimeout(ctx, c.w.callTime())
			defer cancel()
			nonce, err := operator.engines[c.chain].NonceAt(ctx, member.Address, nil)
			if err != nil || nonce == tx.Nonce && time.Since(sent) < pace.Of(crowdResend) {
				return err
			}
			tx.Nonce, sent = nonce, time.Now()
			return operator.post(ctx, member, tx, bundles && i < bundlers)
		}})
	}
	return generator.Start(ctx, func(err error) { c.w.cfg.Log.Info("A crowd's request failed", "err", err) }, flows...)
}

// AwaitReceipts has each member send a transfer to an operator's gateway, and returns when its client has them. The result waits
// for the answers, and describes one that is no receipt.
func (c *Crowd) AwaitReceipts(ctx context.Context, node int) (answers func() string) {
	engine, gateway := c.w.operators[node].engines[c.chain], c.w.operators[node].gateways[c.chain]
	ctx, cancel := context.WithTimeout(ctx, c.w.patience())
	var sent sync.WaitGroup
	var answered errgroup.Group
	for _, member := range c.members {
		sent.Go(func() {
			sending, stop := context.WithTimeout(ctx, c.w.callTime())
			defer stop()
			nonce, err := engine.PendingNonceAt(sending, member.Address)
			tx, unsigned := member.Sign(devnet.Transfer(c.chain, nonce, member.Address, common.Big1))
			if err != nil || unsigned != nil {
				return
			}
			answer := make(chan error, 1)
			go func() { _, err := gateway.SendTransactionSync(ctx, tx, nil); answer <- err }()
			for generator.Sleep(sending, pollTime/10) {
				if _, _, err := engine.TransactionByHash(sending, tx.Hash()); err == nil {
					answered.Go(func() error { return <-answer })
					return
				}
			}
		})
	}
	sent.Wait()
	return func() string {
		defer cancel()
		if err := answered.Wait(); err != nil {
			return "a wallet whose transaction was taken got no receipt: " + err.Error()
		}
		return ""
	}
}

// post sends a transaction, and does not follow it.
func (o operator) post(ctx context.Context, from devnet.Account, tx devnet.Tx, bundled bool) error {
	signed, err := from.Sign(tx)
	if err != nil {
		return err
	}
	if !bundled {
		return o.engines[tx.Chain].SendTransaction(ctx, signed)
	}
	raw, err := signed.MarshalBinary()
	if err != nil {
		return err
	}
	item := client.Transaction(tx.Chain, raw)
	item.MayRevert = true
	_, err = o.sequencer.SendBundle(ctx, client.BundleArgs{Items: []client.ItemArgs{item}, MaxSlots: new(hexutil.Uint64(bundleWait))})
	return err
}
