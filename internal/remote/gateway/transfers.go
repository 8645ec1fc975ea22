package gateway

import (
	"context"
	"fmt"

	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/params"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/messages/transfers"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ethrpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// hasBridges says whether this chain's transactions can send ether or tokens away.
func (s *server) hasBridges() bool {
	return len(s.Sets[s.chain.ID]) > 1 && s.Rollups[s.chain.ID].IsLagoon(uint64(s.Pool.Earliest()))
}

// checkTried refuses a transaction that makes a lost transfer through a contract. The engine's trial has the logs of transfers.
// Without one it takes a simulation.
func (s *server) checkTried(ctx context.Context, tx *signed, t *trial) error {
	logs := t.offered.Logs
	engineHasTried := t.offered.Balance != nil
	if !engineHasTried && s.hasBridges() && tx.Gas() > params.TxGas {
		var err error
		if logs, err = s.simulatedLogs(ctx, tx); transient(err) {
			return err
		}
	}
	return s.checkTransfers(ctx, transfers.InLogs(s.chain.ID, logs))
}

// checkTransfers refuses a transaction if one of its transfers can never arrive.
func (s *server) checkTransfers(ctx context.Context, made []transfers.Transfer) error {
	for _, t := range made {
		lost := t.Check(s.Sets)
		if lost == nil && t.Token != nil && t.Destination.IsUint64() {
			lacks, err := s.lacksTokenBridge(ctx, sequence.ChainID(t.Destination.Uint64()))
			if err != nil {
				return err
			}
			if lacks { // a relay to an address without code succeeds, and uses the message up
				lost = fmt.Errorf("%w, as chain %s lacks TokenBridge: run op-shared-sequencer deploy-router for it first", transfers.ErrLost, t.Destination)
			}
		}
		if lost != nil {
			return ethrpc.Invalid("the transaction is refused: %v", lost)
		}
	}
	return nil
}

// lacksTokenBridge is false for a chain that has no gateway at this node.
func (s *server) lacksTokenBridge(ctx context.Context, chain sequence.ChainID) (bool, error) {
	destination := s.callees.clients[chain]
	if destination == nil || destination.hasTokenBridge.Load() {
		return false, nil
	}
	var code hexutil.Bytes
	if err := destination.ask(ctx, &code, "eth_getCode", intent.TokenBridge, "latest"); err != nil {
		return false, err // it names the chain, and has the code that says "try again"
	}
	destination.hasTokenBridge.Store(len(code) > 0)
	return len(code) == 0, nil
}
