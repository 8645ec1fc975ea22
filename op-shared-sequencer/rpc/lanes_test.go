package rpc

import (
	"context"
	"errors"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/bubble"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/overload"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/envelope"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/threshold"
)

type unobserved struct{}

func (unobserved) Refused(string, overload.Class) {}
func (unobserved) Budget(string, float64)         {}

func TestWorkForAChainNeedsASeatOfThatChain(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		pool := bundlepool.New(bundlepool.DefaultConfig(chainA, chainB), testflags.Log(t))
		pool.Advance(now)
		api, err := NewAPI(DefaultConfig(), pool, &fakeSimulator{result: new(bundlepool.BundleResult)}, nil, nil, nil)
		require.NoError(t, err)
		m := &methods{api}
		gate := overload.New(clock.SystemClock, 1, []string{chainA.String(), chainB.String()}, unobserved{})
		for range 3 {
			require.NoError(t, gate.Visit(chainA.String(), "crowd").Enter(t.Context(), overload.Check, 0))
		}

		refusal := func(_ any, err error) bool { return errors.Is(err, overload.ErrBusy) }
		for _, chain := range []sequence.ChainID{chainA, chainB} {
			bundle := args(Transaction(chain, signed(t, chain, 0)))
			sealed := envelope.Envelope{
				Header:     envelope.Header{Chains: []uint64{uint64(chain)}, Gas: envelope.GasStep},
				Ciphertext: make([]byte, envelope.MinBytes+threshold.Overhead),
			}
			in := intent.Intent{
				User: common.Address{1}, Payer: common.Address{1}, Chains: []uint64{uint64(chain)}, Gas: 100_000, Deadline: uint64(now),
				Calls: []intent.Call{{ChainID: uint64(chain), To: common.Address{2}}},
			}
			for method, isRefused := range map[string]func(context.Context) bool{
				"sendBundle":          func(ctx context.Context) bool { return refusal(m.SendBundle(ctx, bundle)) },
				"simulateBundle":      func(ctx context.Context) bool { return refusal(m.SimulateBundle(ctx, bundle, nil)) },
				"sendIntent":          func(ctx context.Context) bool { return refusal(m.SendIntent(ctx, in)) },
				"simulateIntent":      func(ctx context.Context) bool { return refusal(m.SimulateIntent(ctx, in, nil)) },
				"sendEncryptedBundle": func(ctx context.Context) bool { return refusal(m.SendEncryptedBundle(ctx, sealed.Encode())) },
				"call": func(ctx context.Context) bool {
					return refusal(m.Call(ctx, client.CallArgs{ChainID: hexutil.Uint64(chain), Version: 2}))
				},
			} {
				visit := gate.Visit(overload.Common, "user")
				require.NoError(t, visit.Enter(t.Context(), overload.Simulation, 0))
				require.Equal(t, chain == chainA, isRefused(overload.With(t.Context(), visit)), "%s on chain %s", method, chain)
				visit.Leave()
			}
		}
	})
}
