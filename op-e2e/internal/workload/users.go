package workload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/big"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/params"
	"github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/caller"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/generator"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/history"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

const (
	amount     = params.Ether / 100 // of each payment
	bundleWait = 20                 // slots
	// receiptTime bounds eth_sendRawTransactionSync, after which the user polls.
	receiptTime = 10 * time.Second
	codeTimeout = 4 // of that method, by EIP-7966
)

// sender is a user at work.
type sender struct {
	User
	w         *Workload
	operators []operator // its connections
	account   devnet.Account
	rng       *rand.Rand
	node      int // the operator of the present request
	// undone says that the mempool has transactions of undone bundles. They never run, and the pending nonce counts them.
	undone bool
	begun  bool              // the present request is in the history
	nonces map[uint64]uint64 // the next ones of a steady user, by chain
}

func (s *sender) begin(r *history.Request) {
	s.begun = true
	s.w.begin(r)
}

func (s *sender) operator() operator { return s.operators[s.node] }

// send makes one request at any operator, and follows it to its end.
func (s *sender) send(ctx context.Context, i int) error {
	if !generator.Sleep(ctx, time.Duration(2*s.rng.Float64()*float64(s.Pause))) {
		return ctx.Err()
	}
	ctx, cancel := context.WithTimeout(ctx, s.w.patience())
	defer cancel()
	s.node = s.rng.IntN(len(s.w.operators))
	payee := devnet.MustFresh()
	r := &history.Request{Kind: s.Kind, Chain: s.From, Sender: s.account.Address}
	if turn := i % (1 + len(s.Then)); turn > 0 {
		r.Kind = s.Then[turn-1]
	}
	before := maps.Clone(s.nonces)
	var err error
	switch r.Kind {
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
	case history.Remote:
		err = s.transact(ctx, r, s.there(r, payee))
	case history.Transfers, history.Encrypted:
		err = s.submit(ctx, r, payee, s.transfers)
	case history.Simulation:
		err = s.simulate(ctx, r, payee)
	default:
		err = s.submit(ctx, r, payee, s.bundle)
	}
	if r.Confirmation() == nil || r.Kind == history.Simulation {
		s.nonces = before
	}
	if err != nil {
		return fmt.Errorf("%s on chain %d at operator %d: %w", r.Kind, s.From, s.node, err)
	}
	return nil
}

// bridge pays ether on the other chain.
func (s *sender) bridge(r *history.Request, payee devnet.Account) devnet.Tx {
	r.Payments = append(r.Payments, history.Payment{Chain: s.To, To: payee.Address, Amount: amount})
	return devnet.SendETH(s.From, 0, payee.Address, s.To, big.NewInt(amount))
}

// there pays ether on the other chain, in a synchronous call.
func (s *sender) there(r *history.Request, payee devnet.Account) devnet.Tx {
	r.Payments = append(r.Payments, history.Payment{Chain: s.To, To: payee.Address, Amount: amount})
	return devnet.There(s.From, devnet.Transfer(s.To, 0, payee.Address, big.NewInt(amount)))
}

// nonce is the user's next one. Unless the run is steady it asks each time, as faults take transactions back.
func (s *sender) nonce(ctx context.Context, chain uint64) (nonce uint64, err error) {
	ctx, cancel := context.WithTimeout(ctx, s.w.callTime())
	defer cancel()
	nonce, counted := s.nonces[chain]
	switch engine := s.operator().engines[chain]; {
	case counted:
	case s.undone:
		nonce, err = engine.NonceAt(ctx, s.account.Address, nil)
	default:
		nonce, err = engine.PendingNonceAt(ctx, s.account.Address)
	}
	if s.w.cfg.Steady {
		s.nonces[chain] = nonce + 1
	}
	return nonce, err
}

// sign adds a transaction to a request: the user's, or a new account's first.
func (s *sender) sign(ctx context.Context, r *history.Request, by devnet.Account, tx devnet.Tx) (_ hexutil.Bytes, err error) {
	if by.Address == s.account.Address {
		if tx.Nonce, err = s.nonce(ctx, tx.Chain); err != nil {
			return nil, err
		}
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
	s.begin(r)
	engine := s.operator().engines[tx.Chain].Client()
	if r.Kind == history.Remote {
		engine = s.operator().gateways[tx.Chain].Client()
	}
	var receipt *struct{ BlockNumber, TransactionIndex hexutil.Uint64 }
	call := func(limit time.Duration, method string, arg any) error {
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		return engine.CallContext(ctx, &receipt, method, arg)
	}
	send := func() error { return call(receiptTime, "eth_sendRawTransactionSync", raw) }
	if s.Caller != nil { // its library sends and then polls, so it knows whether the node has accepted the transaction
		send = func() error { return engine.CallContext(ctx, nil, "eth_sendRawTransaction", raw) }
	}
	err = send()
	if tip := NamedTip(err); tip != nil { // the user does as it is told
		tx.Tip = tip
		raw, err = s.signInstead(r, raw, tx)
		if err != nil {
			return err
		}
		err = send()
	}
	unanswered := s.Caller != nil && errors.Is(err, context.DeadlineExceeded)
	if caller.Refused(err) || unanswered {
		s.w.refused(r)
		return err
	}
	if late, ok := errors.AsType[rpc.Error](err); err != nil && !errors.Is(err, context.DeadlineExceeded) && (!ok || late.ErrorCode() != codeTimeout) {
		return err
	}
	for receipt == nil {
		if !generator.Sleep(ctx, 3*pollTime) {
			return errors.Join(fmt.Errorf("transaction %s has no receipt", r.Txs[0].Hash), err)
		}
		err = call(s.w.callTime(), "eth_getTransactionReceipt", r.Txs[0].Hash)
		if s.w.cfg.Steady && err != nil && strings.Contains(err.Error(), "was dropped") {
			return err
		}
	}
	place := history.Place{Tx: r.Txs[0], Block: uint64(receipt.BlockNumber), Index: (*uint64)(&receipt.TransactionIndex)}
	s.w.told(r, history.Answer{Node: s.node, State: client.Executed, Places: []history.Place{place}})
	return nil
}

// submit sends what becomes a bundle, and follows it.
func (s *sender) submit(ctx context.Context, r *history.Request, payee devnet.Account,
	send func(context.Context, *history.Request, devnet.Account) (*client.SendResult, error),
) error {
	sending, cancel := context.WithTimeout(ctx, 2*s.w.callTime())
	defer cancel()
	sent, err := send(sending, r, payee)
	if err != nil {
		return err
	}
	s.w.accepted(r, sent.BundleHash)
	return s.w.follow(ctx, s.operators, s.node, r, func(reason string) { s.undone = s.undone || strings.Contains(reason, core.ErrNonceTooHigh.Error()) })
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
	if r.Kind == history.Reverting { // the bridge pays nobody at the zero address
		if err := add(s.account, devnet.SendETH(s.To, 0, common.Address{}, s.From, big.NewInt(amount))); err != nil {
			return nil, err
		}
	}
	return s.post(ctx, r, args)
}

// signTransfers adds a transfer on each of the user's chains to a request.
func (s *sender) signTransfers(ctx context.Context, r *history.Request, payee devnet.Account) (args client.BundleArgs, _ error) {
	for _, chain := range slices.Compact([]uint64{s.From, cmp.Or(s.To, s.From)}) {
		raw, err := s.sign(ctx, r, s.account, devnet.Transfer(chain, 0, payee.Address, common.Big1))
		if err != nil {
			return args, err
		}
		args.Items = append(args.Items, client.Transaction(chain, raw))
	}
	return args, nil
}

func (s *sender) transfers(ctx context.Context, r *history.Request, payee devnet.Account) (*client.SendResult, error) {
	args, err := s.signTransfers(ctx, r, payee)
	if err != nil {
		return nil, err
	}
	return s.post(ctx, r, args)
}

// simulate records a simulation that was answered as executed.
func (s *sender) simulate(ctx context.Context, r *history.Request, payee devnet.Account) error {
	args, err := s.signTransfers(ctx, new(history.Request), payee)
	if err != nil {
		return err
	}
	s.begin(r)
	if _, err = s.operator().sequencer.SimulateBundle(ctx, args); err == nil {
		s.w.told(r, history.Answer{Node: s.node, State: client.Executed})
	}
	return err
}

// post sends a bundle, in an envelope if its kind says so. Asking for the key is part of such a request.
func (s *sender) post(ctx context.Context, r *history.Request, args client.BundleArgs) (*client.SendResult, error) {
	sequencer := s.operator().sequencer
	s.begin(r)
	if r.Kind != history.Envelope && r.Kind != history.Encrypted {
		return sequencer.SendBundle(ctx, args)
	}
	key, err := sequencer.EncryptionKey(ctx)
	if err != nil {
		return nil, err
	}
	key.TrustOperator()
	sealed, err := key.Encrypt(args, s.account.Key, 0)
	if err != nil {
		return nil, err
	}
	return sequencer.SendEncryptedBundle(ctx, sealed)
}

func (s *sender) call(ctx context.Context, r *history.Request, payee devnet.Account) (*client.SendResult, error) {
	raw, err := s.sign(ctx, r, s.account, s.there(r, payee))
	if err != nil {
		return nil, err
	}
	item := client.Transaction(s.From, raw)
	item.Sync = true
	return s.post(ctx, r, client.BundleArgs{Items: []client.ItemArgs{item}, MaxSlots: new(hexutil.Uint64(bundleWait))})
}

func (s *sender) intent(ctx context.Context, r *history.Request, payee devnet.Account) (*client.SendResult, error) {
	user := IntentUser(s.account)
	in := &intent.Intent{User: user.Address, Payer: s.account.Address}
	for _, chain := range []uint64{s.From, s.To} {
		in.Calls = append(in.Calls, devnet.MintToken(chain, 0, s.w.cfg.Token, payee.Address, big.NewInt(amount)).Call())
		r.Payments = append(r.Payments, history.Payment{Chain: chain, Token: s.w.cfg.Token, To: payee.Address, Amount: amount})
	}
	if err := s.deposit(ctx); err != nil {
		return nil, fmt.Errorf("deposit: %w", err)
	}
	sequencer := s.operator().sequencer
	if _, err := sequencer.PrepareIntentUpTo(ctx, in, big.NewInt(params.Ether)); err != nil { // a load raises prices
		return nil, err
	}
	if err := errors.Join(in.Sign(user.Key), in.Sponsor(s.account.Key, in.Fee)); err != nil {
		return nil, err
	}
	s.begin(r)
	return sequencer.SendIntent(ctx, in)
}

// IntentUser is the account whose intents a sender pays for. If the sender itself had the delegation, mempools would take only
// one of its transactions at a time.
func IntentUser(sender devnet.Account) devnet.Account {
	return devnet.NewAccount(crypto.ToECDSAUnsafe(crypto.Keccak256(crypto.FromECDSA(sender.Key))))
}

// deposit enables the sender's intents and pays for them, unless its first transaction has done so. A reorg may take that back.
func (s *sender) deposit(ctx context.Context) error {
	if s.w.cfg.Steady {
		return nil
	}
	engine := s.operator().engines[s.From]
	nonce, err := engine.NonceAt(ctx, s.account.Address, nil)
	if err != nil || nonce > 0 {
		return err
	}
	tx, err := s.account.Sign(devnet.Enabling(s.From, IntentUser(s.account), s.account.Address, big.NewInt(params.Ether)))
	if err != nil {
		return err
	}
	return errors.Join(errors.New("it is in no block yet"), engine.SendTransaction(ctx, tx))
}
