package system

import (
	"context"
	"math/big"
	"os/exec"
	"path/filepath"
	"slices"

	"github.com/ethereum/go-ethereum/core/types"
	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/commands"
)

// adoptAlone has our op-node take over chain A, while upstream's goes on with chain B. Ours derives B on a client of its
// own, and executes a message of B once that is safe. It returns how to stop our op-node.
func (a *adoption) adoptAlone(stopStock func()) (stop func()) {
	replica, err := a.StartClient(a.ctx, chainB, filepath.Join(a.Dir(), "replica"))
	require.NoError(a.t, err)
	a.t.Cleanup(replica.Kill)
	args := append(a.ownArgs(map[uint64]*devnet.Geth{chainA: a.clients[chainA], chainB: replica}), "--shared-sequencer.chains=901")
	out, code := a.cli("", append([]string{"check-config", "--online", "--"}, args...)...)
	require.Equal(a.t, commands.ExitFailed, code, out)
	require.Contains(a.t, out, "set --shared-sequencer.same-slot-messages to false")
	require.Contains(a.t, out, "set --shared-sequencer.external-messages to a safety level")
	args = append(args, "--shared-sequencer.same-slot-messages=false", "--shared-sequencer.external-messages=safe")

	read, err := exec.CommandContext(a.ctx, a.programs["op-node"], append(slices.Clone(args), "read-messages", "--from=901="+a.clients[chainA].HTTP())...).CombinedOutput()
	require.NoError(a.t, err, "%s", read)
	require.Regexp(a.t, `Messages are read.*chain=901`, string(read))
	require.DirExists(a.t, filepath.Join(a.Dir(), "node", "chain-901"), "the verifier has them too: %s", read)

	last := a.stopSequencers(chainA)
	stopStock()
	stopOwn := a.startOwnNode(args, chainA)
	sender := a.user(3)
	sent := a.include(sender, devnet.SendETH(chainB, 0, sender.Address, chainA, ether(1)))
	a.restartBatchers(chainA)
	a.goesOn(last)

	block, err := a.eth[chainB].HeaderByHash(a.ctx, sent.BlockHash)
	require.NoError(a.t, err)
	execute, err := devnet.ValidateMessage(chainA, 0, devnet.MessageOf(sent.Logs[0], chainB, block.Time), true)
	require.NoError(a.t, err)
	a.until("chain A to pass the message's timestamp", func(ctx context.Context) (bool, error) {
		head, err := a.eth[chainA].HeaderByNumber(ctx, nil)
		return err == nil && head.Time >= block.Time, err
	})
	executed := a.include(sender, execute)
	safe, err := a.dial(replica.HTTP()).HeaderByNumber(a.ctx, big.NewInt(int64(gethrpc.SafeBlockNumber)))
	require.NoError(a.t, err)
	require.GreaterOrEqual(a.t, safe.Time, block.Time, "the message is safe")
	a.until("the executing block to be cross-safe", func(context.Context) (bool, error) {
		return a.safeHead(chainA).Number >= executed.BlockNumber.Uint64(), nil
	})
	kept, err := a.eth[chainA].HeaderByNumber(a.ctx, executed.BlockNumber)
	require.NoError(a.t, err)
	require.Equal(a.t, executed.BlockHash, kept.Hash(), "op-supernode's verifier accepts the message")
	return func() {
		stopOwn()
		replica.Kill()
	}
}

// include sends a transaction to its chain's client, and waits until it has succeeded.
func (a *adoption) include(from devnet.Account, tx devnet.Tx) *types.Receipt {
	a.t.Helper()
	signed := a.signed(from, tx)
	a.until("the pool to take the transaction", func(ctx context.Context) (bool, error) { // its filter refuses a message that is not safe yet
		return true, a.eth[tx.Chain].SendTransaction(ctx, signed)
	})
	receipt, err := devnet.AwaitSuccess(a.ctx, a.eth[tx.Chain], signed)
	require.NoError(a.t, err)
	return receipt
}
