package genesis

import (
	"fmt"
	"os"
	"slices"

	"github.com/ethereum-optimism/optimism/op-chain-ops/devkeys"
	"github.com/ethereum-optimism/optimism/op-chain-ops/foundry"
	"github.com/ethereum-optimism/optimism/op-chain-ops/script"
	"github.com/ethereum-optimism/optimism/op-deployer/pkg/deployer/state"
	"github.com/ethereum-optimism/optimism/op-node/rollup"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/log"
	"github.com/holiman/uint256"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/proofs/games"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
)

// The depths of dispute games with a Config.GameClock. Such a game can span 2^18/128 seconds of the chains, and a
// program of 2^5 instructions. Both are even, so that the challenger of a false root makes the step.
const (
	ShortSplitDepth = 18
	ShortMaxDepth   = 24
)

// shortGames are op-deployer's settings for dispute games that end in minutes.
func shortGames(clock uint64) map[string]uint64 {
	if clock == 0 {
		return nil
	}
	return map[string]uint64{
		"faultGameMaxClockDuration":     clock,
		"faultGameClockExtension":       clock / 2,
		"preimageOracleChallengePeriod": 1, // with the extension, it must fit into the clock
		"faultGameWithdrawalDelay":      6,
		"faultGameSplitDepth":           ShortSplitDepth,
		"faultGameMaxDepth":             ShortMaxDepth,
	}
}

// shareContracts runs upstream's opcm.migrate on L1's state, so that a set's chains have one factory and one lockbox.
func shareContracts(cfg *Config, st *state.State, set Set) error {
	members := slices.DeleteFunc(slices.Clone(st.Chains), func(c *state.ChainState) bool { return !slices.Contains(set.Chains, c.ID.Big().Uint64()) })
	keys := must.Get(DevKeys())
	var chains []games.Chain
	for _, chain := range members {
		chains = append(chains, games.Chain{ID: chain.ID.Big().Uint64(), Rollup: &rollup.Config{L1SystemConfigAddress: chain.SystemConfigProxy}})
	}
	input, err := games.Shared{Anchor: games.Placeholder, Proposer: keys.address(devkeys.ProposerRole, chains[0].ID)}.Calldata(chains)
	if err != nil {
		return err
	}

	artifacts := &foundry.ArtifactsFS{FS: os.DirFS(cfg.Artifacts).(foundry.StatDirFs)}
	host := script.NewHost(log.NewLogger(log.DiscardHandler()), artifacts, nil, script.DefaultContext)
	before := st.L1StateDump.Data
	host.ImportState(before)
	// The owner must delegatecall OPCM. It is a plain account, so it gets OPCM's code for this call.
	owner := keys.address(devkeys.L1ProxyAdminOwnerRole, cfg.ownerID(set))
	lent := before.Accounts[owner]
	lent.Code = before.Accounts[st.ImplementationsDeployment.OpcmV2Impl].Code
	host.ImportAccount(owner, lent)
	call := func(to common.Address, input []byte) ([]byte, error) {
		output, _, err := host.Call(owner, to, input, script.DefaultFoundryGasLimit, new(uint256.Int))
		return output, err
	}
	if output, err := call(owner, input); err != nil {
		return fmt.Errorf("opcm.migrate: %w: %#x", err, output)
	}

	for _, chain := range members {
		for _, moved := range []struct {
			contract common.Address
			getter   string
			address  *common.Address
		}{
			{chain.OptimismPortalProxy, "disputeGameFactory()", &chain.DisputeGameFactoryProxy},
			{chain.OptimismPortalProxy, "anchorStateRegistry()", &chain.AnchorStateRegistryProxy},
			{chain.OptimismPortalProxy, "ethLockbox()", &chain.EthLockboxProxy},
			{chain.SystemConfigProxy, "delayedWETH()", &chain.DelayedWethPermissionedGameProxy},
			{chain.SystemConfigProxy, "delayedWETH()", &chain.DelayedWethPermissionlessGameProxy},
		} {
			output, err := call(moved.contract, crypto.Keccak256([]byte(moved.getter))[:4])
			if err != nil {
				return fmt.Errorf("%s: %w", moved.getter, err)
			}
			*moved.address = common.BytesToAddress(output)
		}
	}

	after, err := host.StateDump()
	if err != nil {
		return err
	}
	after.Accounts[owner] = before.Accounts[owner]
	// Nobody has deposited the ether that accounts have in the chains' genesis, and withdrawals of it must be paid too.
	lockbox := after.Accounts[members[0].EthLockboxProxy]
	lockbox.Balance = new(uint256.Int).Mul(&billion, uint256.NewInt(2*uint64(len(chains)))).ToBig()
	after.Accounts[members[0].EthLockboxProxy] = lockbox
	st.L1StateDump.Data = after
	return nil
}
