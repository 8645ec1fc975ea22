package builder_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/remotekey/signertest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/relay"
)

// While the relayer's signer is away, blocks are built, and bundles keep their places for another turn.
func TestRelayersSignerAway(t *testing.T) {
	t.Parallel()
	w, signer := newWorld(t, chainA, chainB), signertest.OpSigner(t, users[2])
	signer.Set(signertest.Down)
	key, err := signer.Reference.Key()
	require.NoError(t, err)
	w.relayer, err = relay.NewWith(key, relay.Config{Gas: 100_000})
	require.NoError(t, err)
	outcome, _, err := w.attempt().Run(bg, bundle(item(chainA, enginefake.Tx(users[0], chainA, 0, enginefake.Send(chainB))), relayOn(chainB)), nil)
	require.NoError(t, err)
	require.Equal(t, bundlepool.Retry, outcome.Kind)
	require.True(t, outcome.Result.Failed.Blameless)
	require.NotContains(t, outcome.Result.Failed.Reason, "127.0.0.1", "senders read it")

	w.policy = all()
	w.engines[chainA].AddToPool(enginefake.Tx(users[0], chainA, 0, enginefake.Send(chainB)))
	clk := newLeaping()
	order, err := w.builder(&list{}, clk).Build(bg, w.task(slotTimes(clk.Now())))
	require.NoError(t, err)
	require.Len(t, order.Steps, 1)
	require.Equal(t, builder.Relayed{}, order.Relayed, "the message does not count as one that fails")
}
