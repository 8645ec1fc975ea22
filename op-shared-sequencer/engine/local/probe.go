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
	var calls []miner.ProbeCall
	for _, c := range append([]engine.Call{call}, call.Then...) {
		calls = append(calls, miner.ProbeCall{
			From: c.From, To: c.Recipient(), Data: c.Data, Gas: c.Gas, AccessList: c.AccessList, AuthList: c.AuthList, Value: c.Value, Tip: c.Tip,
			User: c.User, Raw: c.Raw, Effects: c.Effects, Unlimited: c.Unlimited,
		})
	}
	results, err := s.Miner.Probe(traced(ctx), calls, call.StopAt)
	if err != nil {
		return engine.Probed{}, s.end(what, err)
	}
	out := make([]engine.Probed, len(results))
	for i, res := range results {
		tx := toResults([]miner.SessionResult{res.SessionResult}, [][]byte{nil})[0]
		tx.Hash = common.Hash{}
		out[i] = engine.Probed{TxResult: tx, Stopped: res.Stopped, Input: res.Input, Cost: res.Cost, Effects: res.Effects}
	}
	out[0].Then = append(out[0].Then, out[1:]...)
	return out[0], nil
}
