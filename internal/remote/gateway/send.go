package gateway

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/common/math"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ethrpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

const (
	// lifetime is how many seconds a transaction waits at the sequencer. viem waits 180 for a receipt.
	lifetime = 120
	// holdTime is how long sending waits for a place among the sender's bundles. viem gives up after 10 s.
	holdTime = 4 * time.Second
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
		return tx.Hash(), nil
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
		why := fmt.Sprintf("the transaction still waits after %s", most)
		if ctx.Err() != nil {
			why = "the transaction still waits, and this node is stopping: ask another for its receipt"
		}
		return nil, &ethrpc.CallError{Code: codeTimeout, Message: why, Data: tx.Hash().Hex()}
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
	return &signed{tx, from, raw, ethrpc.NewCall(from, tx)}
}

// take returns a transaction that the sequencer has accepted, and nil for one that is the mempool's.
func (s *server) take(ctx context.Context, raw hexutil.Bytes) (*signed, error) {
	tx, to, err := s.read(ctx, raw)
	// A sender's transactions stay together: each change of pools would cost them a block.
	if err != nil || tx == nil || to == toMempool && !s.Pool.LoneWaits(s.chain.ID, tx.from) {
		return nil, err
	}
	if s.Pool.LoneByHash(s.chain.ID, tx.Hash()).Live() { // wallets send again, and so do balancers
		return tx, nil
	}
	if why := s.Behind(); why != "" && to == toSequencer {
		return nil, &client.Error{Code: client.CodeUnavailable, Message: "this node takes no calls to other chains, as " + why + ": use another one"}
	} else if why != "" {
		return nil, nil
	}
	pooled := s.mempool(ctx, tx.from)
	earlier, err := s.admit(ctx, tx, pooled)
	if err != nil || to == toMempool && !s.Pool.LoneByNonce(s.chain.ID, tx.from, tx.Nonce()-1).Live() && cmp.Or(pooled[tx.Nonce()], pooled[tx.Nonce()-1]) != nil {
		return nil, err
	}
	needs, err := s.measure(ctx, tx, earlier)
	if err != nil {
		return nil, err
	}
	if to == toEither && needs != nil && len(needs.Txs) > 1 {
		to = toSequencer
	}
	var b *sequence.Bundle
	await(ctx, holdTime, func() bool {
		b = bundlepool.LoneBundle(s.chain.ID, raw, s.Pool.Earliest()+lifetime)
		if needs != nil {
			s.Pool.Measured(b.Hash(), needs)
		}
		_, err = s.Sequencer.Send(b)
		return client.ErrorCode(err) != client.CodeSenderLimit || to != toSequencer
	})
	if err == nil && needs == nil && s.MeasureAgain > 0 {
		go s.measureLater(context.WithoutCancel(ctx), tx, b)
	}
	if err != nil && to != toSequencer {
		return nil, nil //nolint:nilerr // the mempool has more room
	}
	return tx, err
}
