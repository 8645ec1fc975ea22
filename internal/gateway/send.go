package gateway

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/common/math"
	"github.com/ethereum/go-ethereum/core"
	"github.com/ethereum/go-ethereum/core/txpool"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/ethrpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

const (
	// lifetime is how many seconds a transaction waits at the sequencer. viem waits 180 for a receipt.
	lifetime = 120
	// holdTime is how long sending waits for a place among the sender's bundles, or for a verdict. viem gives up after 10 s.
	holdTime = 4 * time.Second
	// burstSlots is how many seconds after a sender's last transaction the next one counts as part of a burst.
	burstSlots = 3
	// maxSyncTime bounds eth_sendRawTransactionSync, as op-geth does by default.
	maxSyncTime = 20 * time.Second
	codeTimeout = 4 // EIP-7966
)

func (m *eth) SendRawTransaction(ctx context.Context, raw hexutil.Bytes) (any, error) {
	tx, err := m.take(ctx, raw)
	if err != nil {
		return nil, err
	}
	if tx != nil {
		return tx.Hash(), m.verdict(ctx, tx)
	}
	var hash json.RawMessage
	err = m.chain.Ask(ctx, &hash, "eth_sendRawTransaction", raw)
	return hash, err
}

// SendRawTransactionSync answers with the receipt.
func (m *eth) SendRawTransactionSync(ctx context.Context, raw hexutil.Bytes, milliseconds param) (receipt json.RawMessage, _ error) {
	var asked math.HexOrDecimal64
	if milliseconds != nil && json.Unmarshal(*milliseconds, &asked) != nil {
		return nil, ethrpc.Invalid("the timeout is %.40s, expected milliseconds", *milliseconds)
	}
	most := cmp.Or(time.Duration(min(uint64(asked), uint64(maxSyncTime.Milliseconds())))*time.Millisecond, maxSyncTime)
	tx, err := m.take(ctx, raw)
	if err != nil {
		return nil, err
	}
	if tx == nil {
		const method = "eth_sendRawTransactionSync"
		ctx, cancel := context.WithTimeout(ctx, most+holdTime)
		defer cancel()
		err := m.chain.RPC.CallContext(ctx, &receipt, method, ethrpc.Given([]any{raw, milliseconds})...)
		return receipt, m.chain.Public(method, err)
	}
	if !await(ctx, most, func() bool {
		receipt, err = m.receipt(ctx, tx.Hash())
		return err != nil || !absent(receipt)
	}) {
		return nil, &ethrpc.CallError{Code: codeTimeout, Message: fmt.Sprintf("the transaction still waits after %s", most), Data: tx.Hash().Hex()}
	}
	return receipt, err
}

// SendRawTransactionConditional is for the mempool only.
func (m *eth) SendRawTransactionConditional(ctx context.Context, raw hexutil.Bytes, conditions param) (hash json.RawMessage, _ error) {
	_, to, err := m.read(ctx, raw)
	if err != nil {
		return nil, err
	}
	if to == toSequencer {
		return nil, ethrpc.Invalid("the transaction may call another chain, or replaces one that does: send it without conditions, or with them to sharedseq_sendBundle")
	}
	err = m.chain.Ask(ctx, &hash, "eth_sendRawTransactionConditional", raw, conditions)
	return hash, err
}

// read admits a transaction, and finds its route. The client says what is wrong with one that has no sender.
func (s *server) read(ctx context.Context, raw hexutil.Bytes) (*signed, route, error) {
	if err := s.chain.Admit(ctx, ethrpc.CostSend); err != nil {
		return nil, 0, err
	}
	tx := decode(s.chain.ID, raw)
	if tx == nil {
		return nil, toMempool, nil
	}
	to, err := s.route(ctx, tx)
	return tx, to, err
}

func decode(chain sequence.ChainID, raw []byte) *signed {
	tx := new(types.Transaction)
	if tx.UnmarshalBinary(raw) != nil || tx.IsDepositTx() {
		return nil
	}
	from, err := types.Sender(types.LatestSignerForChainID(chain.ID().ToBig()), tx)
	if err != nil {
		return nil
	}
	return &signed{tx, from, raw}
}

// take returns a transaction that the sequencer has accepted, and nil for one that is the mempool's.
func (s *server) take(ctx context.Context, raw hexutil.Bytes) (*signed, error) {
	tx, to, err := s.read(ctx, raw)
	if err != nil || to == toMempool {
		return nil, err
	}
	if s.Pool.LoneByHash(s.chain.ID, tx.Hash()).Live() { // wallets send again, and so do balancers
		return tx, nil
	}
	if err := s.check(ctx, tx); err != nil {
		return nil, err
	}
	await(ctx, holdTime, func() bool {
		_, err = s.Sequencer.Send(bundlepool.LoneBundle(s.chain.ID, raw, s.Pool.Earliest()+lifetime))
		return client.ErrorCode(err) != client.CodeSenderLimit || to == toEither
	})
	if err != nil && to == toEither {
		return nil, nil //nolint:nilerr // the mempool has more room
	}
	return tx, err
}

// check refuses what a mempool would, with op-geth's errors, which wallets recognise.
func (s *server) check(ctx context.Context, tx *signed) error {
	next, err := s.chain.Nonce(ctx, tx.from, "latest")
	if err != nil {
		return err
	}
	var rival *types.Transaction
	switch l := s.Pool.LoneByNonce(s.chain.ID, tx.from, tx.Nonce()); {
	case l != nil && l.State == bundlepool.Pending:
		rival = l.Tx
	case l.Live():
		next = max(next, tx.Nonce()+1)
	case l == nil || l.State != bundlepool.Undone:
		rival = s.mempool(ctx, tx.from)[tx.Nonce()]
	}
	if tx.Nonce() < next {
		return fmt.Errorf("%w: next nonce %d, tx nonce %d", core.ErrNonceTooLow, next, tx.Nonce())
	}
	if rival != nil && rival.Hash() != tx.Hash() && !bundlepool.Outbids(tx.Transaction, rival) {
		return txpool.ErrReplaceUnderpriced
	}
	for _, tips := range s.Tips([]sequence.ChainID{s.chain.ID}) {
		if least := tips.Minimum.ToInt(); tx.GasTipCapIntCmp(least) < 0 {
			return fmt.Errorf("%w: gas tip cap %s, minimum needed %s", txpool.ErrTxGasPriceTooLow, tx.GasTipCap(), least)
		}
	}
	var balance hexutil.Big
	if err := s.chain.Ask(ctx, &balance, "eth_getBalance", tx.from, "latest"); err != nil {
		return err
	}
	if balance.ToInt().Cmp(tx.Cost()) < 0 {
		return fmt.Errorf("%w: balance %s, tx cost %s", core.ErrInsufficientFunds, balance.ToInt(), tx.Cost())
	}
	return nil
}

// verdict waits for the leaders' attempts at a transaction: every wallet shows an error of sending, but not all show one of
// asking for the receipt. The later transactions of a burst do not wait.
func (s *server) verdict(ctx context.Context, tx *signed) error {
	if last := s.Pool.LoneByNonce(s.chain.ID, tx.from, tx.Nonce()-1); last.Live() && last.Slot+burstSlots >= s.Pool.Earliest() {
		return nil
	}
	if next, err := s.chain.Nonce(ctx, tx.from, "latest"); err != nil || next != tx.Nonce() {
		return nil //nolint:nilerr // it is accepted
	}
	var l *bundlepool.Lone
	await(ctx, holdTime, func() bool {
		l = s.Pool.LoneByHash(s.chain.ID, tx.Hash())
		return l == nil || l.State != bundlepool.Pending || l.PutOff
	})
	if l == nil || l.State != bundlepool.Failed {
		return nil
	}
	if _, err := s.receipt(ctx, tx.Hash()); client.ErrorCode(err) == codeRejected {
		return err
	}
	return nil
}
