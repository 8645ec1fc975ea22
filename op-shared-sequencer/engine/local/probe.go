package local

import (
	"context"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/miner"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
)

// Probe implements engine.Prober.
func (s *Session) Probe(ctx context.Context, call engine.Call) (engine.Probed, error) {
	const what = "probe"
	leave, err := s.enterFor(ctx, what, Named)
	if err != nil {
		return engine.Probed{}, err
	}
	defer leave()
	res, err := s.Miner.Probe(traced(ctx), miner.ProbeCall(call))
	if err != nil {
		return engine.Probed{}, s.end(what, err)
	}
	tx := toResults([]miner.SessionResult{res.SessionResult}, [][]byte{nil})[0]
	tx.Hash = common.Hash{}
	return engine.Probed{TxResult: tx, Stopped: res.Stopped, Input: res.Input, Cost: res.Cost}, nil
}
