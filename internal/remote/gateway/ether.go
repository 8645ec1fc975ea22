package gateway

import (
	"context"
	"errors"
	"slices"

	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/params"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/ethbridge"
)

// etherRefusal is the answer to a transaction that bridges ether. It is nil unless leaders hold the ether of this chain.
func (s *server) etherRefusal() error {
	if s.EtherHold == nil || !s.Rollups[s.chain.ID].IsLagoon(uint64(s.Pool.Earliest())) {
		return nil
	}
	why := s.EtherHold(s.chain.ID)
	if why == nil {
		return nil
	}
	return &client.Error{Code: codeRejected, Message: "the transaction is refused: it bridges ether, and " + why.Error()}
}

// checkEther refuses a transaction that bridges ether on this chain, while leaders hold that. server.measure does so for remote calls.
func (s *server) checkEther(ctx context.Context, tx *signed) error {
	refusal := s.etherRefusal()
	if refusal == nil || tx.Gas() <= params.TxGas {
		return nil
	}
	if ethbridge.CallsSend(tx.Transaction) {
		return refusal
	}
	logs, _ := s.simulatedLogs(ctx, tx) // without them it passes: all others must go on, and leaders hold its ether in any case
	if slices.ContainsFunc(logs, ethbridge.Moves) {
		return refusal
	}
	return nil
}

// simulatedLogs runs a transaction after its sender's waiting ones, unless it is known to call no other contract.
func (s *server) simulatedLogs(ctx context.Context, tx *signed) ([]*types.Log, error) {
	if s.callsNobody(ctx, &tx.call) {
		return nil, nil
	}
	var blocks []struct {
		Calls []struct{ Logs []*types.Log }
	}
	calls := within(maxGas, callsOf(tx, s.waitingBefore(ctx, tx))...)
	request := map[string]any{"blockStateCalls": []any{map[string]any{"calls": calls}}}
	err := s.chain.Ask(ctx, &blocks, "eth_simulateV1", request, latestTag)
	if err == nil && (len(blocks) != 1 || len(blocks[0].Calls) != len(calls)) {
		err = errors.New("eth_simulateV1 has not answered for each call")
	}
	if err != nil {
		s.Log.Debug("The client has not told what a transaction bridges", "chain", s.chain.ID, "tx", tx.Hash(), "err", err)
		return nil, err
	}
	return blocks[0].Calls[len(calls)-1].Logs, nil
}

// waitingBefore returns those of the sender's earlier transactions that are known, and no block has yet.
func (s *server) waitingBefore(ctx context.Context, tx *signed) []*types.Transaction {
	next, err := s.chain.Nonce(ctx, tx.from, "latest")
	if err != nil || tx.Nonce() <= next || tx.Nonce() > next+maxEarlier {
		return nil
	}
	pooled, _ := s.mempool(ctx, tx.from) // without them it runs alone
	earlier, _ := s.queue(tx.from, pooled, next, tx.Nonce())
	return earlier
}
