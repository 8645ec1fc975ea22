package remote

import (
	"bytes"
	"context"
	"math/big"
	"slices"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/testchain"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/program"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

func TestEnableAndDeposit(t *testing.T) {
	payer, payerKey := newKeyFile(t)
	user, userKey := newKeyFile(t)
	ctx, chain := context.Background(), testchain.New(t, types.GenesisAlloc{
		payer:        {Balance: big.NewInt(1e18)},
		user:         {Code: types.AddressToDelegation(common.Address{1}), Nonce: 5},
		intent.Entry: {Code: common.FromHex("3460043555")}, // stores the value at its argument
	})
	run := func(code int, says, command string, args ...string) {
		t.Helper()
		var out bytes.Buffer
		args = slices.Concat([]string{"sharedseq", "intent", command, "--chain-rpc", chain.URL, "--sender-key-file", payerKey}, args)
		exit := Run(ctx, args, program.Env{Out: &out, Err: &out})
		require.Equal(t, code, exit, out.String())
		require.Contains(t, out.String(), says)
	}

	run(program.ExitOK, "0x", "enable")
	run(program.ExitFailed, "give --replace", "enable", "--user-key-file", userKey)
	run(program.ExitOK, "0x", "enable", "--user-key-file", userKey, "--replace")
	for _, enabled := range []common.Address{payer, user} {
		code, err := chain.Client.CodeAt(ctx, enabled, nil)
		require.NoError(t, err)
		require.Equal(t, types.AddressToDelegation(intent.Account), code)
	}

	run(program.ExitUsage, "the amount", "deposit", "much")
	run(program.ExitFailed, "insufficient funds", "deposit", "2")
	run(program.ExitFailed, "raise --max-tips", "deposit", "--max-tips", "0", "0.25")
	run(program.ExitOK, "0x", "deposit", "0.25")
	deposit, err := chain.Client.StorageAt(ctx, intent.Entry, common.BytesToHash(payer[:]), nil)
	require.NoError(t, err)
	require.Equal(t, big.NewInt(25e16), new(big.Int).SetBytes(deposit))

	chain = testchain.New(t, types.GenesisAlloc{payer: {Balance: big.NewInt(1e18)}})
	run(program.ExitFailed, "has no SyncIntents", "deposit", "0.25")
	require.Zero(t, chain.Sent())
}
