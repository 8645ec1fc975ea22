package workload

import (
	"context"
	"errors"
	"fmt"
	"math/big"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core"
	"github.com/ethereum/go-ethereum/params"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/generator"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/history"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

const (
	amount     = params.Ether / 100 // of each payment
	bundleWait = 20                 // slots
	// receiptTime bounds eth_sendRawTransactionSync, after which the user polls.
	receiptTime = 10 * time.Second
)

// sender is a user at work.
type sender struct {
	User
	w       *Workload
	account devnet.Account
	rng     *rand.Rand
	node    int // the operator of the present request
	// undone says that the mempool has transactions of undone bundles. They never run, and the pending nonce counts them.
	undone bool
}

func (s *sender) operator() Operator { return s.w.cfg.Operators[s.node] }

// send makes one request at any operator, and follows it to its end.
func (s *sender) send(ctx context.Context, _ int) error {
	if !generator.Sleep(ctx, time.Duration(2*s.rng.Float64()*float64(s.Pause))) {
		return ctx.Err()
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	s.node = s.rng.IntN(len(s.w.cfg.Operators))
	payee, err := devnet.FreshAccount()
	if err != nil {
		return err
	}
	r := &history.Request{Kind: s.Kind, Chain: s.From, Sender: s.account.Address}
	switch s.Kind {
	case history.Transaction:
		err = s.transact(ctx, r, devnet.Transfer(s.From, 0, payee.Address, common.Big1))
	case history.Urgent:
		err = s.transact(ctx, r, bulky(devnet.Tx{Chain: s.From, To: payee.Address, Tip: big.NewInt(5 * params.GWei)}, crowdBytes+50))
	case history.Message:
		err = s.transact(ctx, r, s.bridge(r, payee))
	case history.Intent:
		err = s.submit(ctx, r, payee, s.intent)
	case history.Call:
		err = s.submit(ctx, r, payee, s.call)
	default:
		err = s.submit(ctx, r, payee, s.bundle)
	}
	if err != nil {
		return fmt.Errorf("%s on chain %d at operator %d: %w", s.Kind, s.From, s.node, err)
	}
	return nil
}

// bridge pays ether on the other chain.
func (s *sender) bridge(r *history.Request, payee devnet.Account) devnet.Tx {
	r.Payments = append(r.Payments, history.Payment{Chain: s.To, To: payee.Address, Amount: amount})
	return devnet.SendETH(s.From, 0, payee.Address, s.To, big.NewInt(amount))
}

// sign adds a transaction to a request. It asks for the nonce each time, as faults take transactions back.
func (s *sender) sign(ctx context.Context, r *history.Request, by devnet.Account, tx devnet.Tx) (hexutil.Bytes, error) {
	ctx, cancel := context.WithTimeout(ctx, callTime)
	defer cancel()
	var err error
	if engine := s.operator().Engines[tx.Chain]; s.undone {
		tx.Nonce, err = engine.NonceAt(ctx, by.Address, nil)
	} else {
		tx.Nonce, err = engine.PendingNonceAt(ctx, by.Address)
	}
	if err != nil {
		return nil, err
	}
	signed, err := by.Sign(tx)
	if err != nil {
		return nil, err
	}
	r.Txs = append(r.Txs, history.Tx{Chain: tx.Chain, Hash: signed.Hash()})
	return signed.MarshalBinary()
}

// transact sends a plain transaction, and waits for its receipt.
func (s *sender) transact(ctx context.Context, r *history.Request, tx devnet.Tx) error {
	raw, err := s.sign(ctx, r, s.account, tx)
	if err != nil {
		return err
	}
	s.w.begin(r)
	engine := s.operator().Engines[tx.Chain].Client()
	var receipt *struct{ BlockNumber, TransactionIndex hexutil.Uint64 }
	call := func(limit time.Duration, method string, arg any) error {
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		return engine.CallContext(ctx, &receipt, method, arg)
	}
	err = call(receiptTime, "eth_sendRawTransactionSync", raw)
	if err != nil && !errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	for receipt == nil {
		if !generator.Sleep(ctx, 3*pollTime) {
			return errors.Join(fmt.Errorf("transaction %s has no receipt", r.Txs[0].Hash), err)
		}
		err = call(callTime, "eth_getTransactionReceipt", r.Txs[0].Hash)
	}
	place := history.Place{Tx: r.Txs[0], Block: uint64(receipt.BlockNumber), Index: (*uint64)(&receipt.TransactionIndex)}
	s.w.told(r, history.Answer{Node: s.node, State: client.Executed, Places: []history.Place{place}})
	return nil
}

// submit sends what becomes a bundle, and follows it.
func (s *sender) submit(ctx context.Context, r *history.Request, payee devnet.Account,
	send func(context.Context, *history.Request, devnet.Account) (*client.SendResult, error),
) error {
	sending, cancel := context.WithTimeout(ctx, 2*callTime)
	defer cancel()
	sent, err := send(sending, r, payee)
	if err != nil {
		return err
	}
	s.w.accepted(r, sent.BundleHash)
	return s.w.follow(ctx, s.node, r, func(reason string) { s.undone = s.undone || strings.Contains(reason, core.ErrNonceTooHigh.Error()) })
}

func (s *sender) bundle(ctx context.Context, r *history.Request, payee devnet.Account) (*client.SendResult, error) {
	slots := hexutil.Uint64(bundleWait)
	args := client.BundleArgs{MaxSlots: &slots}
	add := func(by devnet.Account, tx devnet.Tx) error {
		raw, err := s.sign(ctx, r, by, tx)
		args.Items = append(args.Items, client.Transaction(tx.Chain, raw))
		return err
	}
	if err := add(s.account, s.bridge(r, payee)); err != nil {
		return nil, err
	}
	args.Items = append(args.Items, client.RelayStep(s.To))
	if err := add(payee, devnet.Transfer(s.To, 0, s.account.Address, big.NewInt(amount/2))); err != nil {
		return nil, err
	}
	if s.Kind == history.Reverting { // the bridge pays nobody at the zero address
		if err := add(s.account, devnet.SendETH(s.To, 0, common.Address{}, s.From, big.NewInt(amount))); err != nil {
			return nil, err
		}
	}
	sequencer := s.operator().Sequencer
	if s.Kind != history.Envelope {
		s.w.begin(r)
		return sequencer.SendBundle(ctx, args)
	}
	key, err := sequencer.EncryptionKey(ctx)
	if err != nil {
		return nil, err
	}
	sealed, err := key.Encrypt(args, s.account.Key, 0)
	if err != nil {
		return nil, err
	}
	s.w.begin(r)
	return sequencer.SendEncryptedBundle(ctx, sealed)
}

func (s *sender) call(ctx context.Context, r *history.Request, payee devnet.Account) (*client.SendResult, error) {
	r.Payments = append(r.Payments, history.Payment{Chain: s.To, To: payee.Address, Amount: amount})
	raw, err := s.sign(ctx, r, s.account, devnet.There(s.From, devnet.Transfer(s.To, 0, payee.Address, big.NewInt(amount))))
	if err != nil {
		return nil, err
	}
	item := client.Transaction(s.From, raw)
	item.Sync = true
	s.w.begin(r)
	return s.operator().Sequencer.SendBundle(ctx, client.BundleArgs{Items: []client.ItemArgs{item}, MaxSlots: new(hexutil.Uint64(bundleWait))})
}

func (s *sender) intent(ctx context.Context, r *history.Request, payee devnet.Account) (*client.SendResult, error) {
	in := &intent.Intent{User: s.account.Address}
	for _, chain := range []uint64{s.From, s.To} {
		in.Calls = append(in.Calls, devnet.MintToken(chain, 0, s.w.cfg.Token, payee.Address, big.NewInt(amount)).Call())
		r.Payments = append(r.Payments, history.Payment{Chain: chain, Token: s.w.cfg.Token, To: payee.Address, Amount: amount})
	}
	if err := s.deposit(ctx); err != nil {
		return nil, fmt.Errorf("deposit: %w", err)
	}
	sequencer := s.operator().Sequencer
	if _, err := sequencer.PrepareIntent(ctx, in); err != nil {
		return nil, err
	}
	if err := in.Sign(s.account.Key); err != nil {
		return nil, err
	}
	s.w.begin(r)
	return sequencer.SendIntent(ctx, in)
}

// deposit pays for the user's intents, unless its first transaction has done so. A reorg may take that back.
func (s *sender) deposit(ctx context.Context) error {
	engine := s.operator().Engines[s.From]
	nonce, err := engine.NonceAt(ctx, s.account.Address, nil)
	if err != nil || nonce > 0 {
		return err
	}
	tx, err := s.account.Sign(devnet.RouterDeposit(s.From, s.account.Address, big.NewInt(params.Ether)))
	if err != nil {
		return err
	}
	return errors.Join(errors.New("it is in no block yet"), engine.SendTransaction(ctx, tx))
}
