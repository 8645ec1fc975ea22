package commands

import (
	"context"
	"encoding/json"
	"errors"
	"math/big"
	"os"
	"regexp"
	"testing"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/initcode"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/stake"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/testchain"
)

// vaultsPaying is a chain with upstream's sequencer fee vault, which withdraws to an address on L1.
func vaultsPaying(t *testing.T, recipient common.Address) stake.Caller {
	data, err := os.ReadFile("../../../build/contracts/forge-artifacts/SequencerFeeVault.sol/SequencerFeeVault.json")
	require.NoError(t, err)
	var artifact struct {
		DeployedBytecode struct{ Object hexutil.Bytes }
	}
	require.NoError(t, json.Unmarshal(data, &artifact))
	return testchain.New(t, types.GenesisAlloc{predeploys.SequencerFeeVaultAddr: {
		Balance: new(big.Int), Code: artifact.DeployedBytecode.Object, Storage: map[common.Hash]common.Hash{{31: 2}: common.BytesToHash(recipient[:])},
	}}).Client
}

// refusing fails one call.
type refusing struct {
	stake.Caller
	left *int // calls before it
}

func (r refusing) CallContract(ctx context.Context, call ethereum.CallMsg, block *big.Int) ([]byte, error) {
	*r.left--
	if *r.left == -1 {
		return nil, errors.New("503 Service Unavailable: reverting to the last upstream")
	}
	return r.Caller.CallContract(ctx, call, block)
}

func TestSharesHoldFees(t *testing.T) {
	w, small, large := newRegistryWorld(t), common.Address{0x51}, common.Address{0x52}
	share := func(recipient common.Address) common.Address {
		out := w.as(w.owner, "share", "--recipient", recipient.Hex(), "--percent", "25").ok(t)
		return common.HexToAddress(regexp.MustCompile(`share is at (0x\w+)`).FindStringSubmatch(out)[1])
	}
	atRisk := func(recipient common.Address) string {
		text, err := stake.VaultsAtRisk(t.Context(), 901, vaultsPaying(t, recipient), w.l1.Client)
		require.NoError(t, err)
		return text
	}
	w.adoptFirst("32", 1)
	require.Empty(t, atRisk(share(small)), "the first version fits a withdrawal's gas")
	w.adopt(w.as(w.owner, "deploy").ok(t))
	w.work(0)

	registry := stake.Registry{Distributor: stake.Contract{L1: w.l1.Client, Address: w.show().Distributor}}
	w.send(registry.Distributor.Address, "0", registry.Distributor.CreateShare(small, 2500).Data)
	old, err := registry.Share(t.Context(), small, 2500)
	require.NoError(t, err)
	require.Contains(t, atRisk(old), "run registry share again")
	require.NotEmpty(t, atRisk(registry.Distributor.Address))
	for _, recipient := range []common.Address{old, registry.Distributor.Address} {
		vaults := vaultsPaying(t, recipient)
		for before := 0; ; before++ {
			left := before
			_, err := stake.VaultsAtRisk(t.Context(), 901, refusing{vaults, &left}, refusing{w.l1.Client, &left})
			if left >= 0 {
				break
			}
			require.ErrorContains(t, err, "503", "call %d is refused", before+1)
		}
	}
	for _, other := range []common.Address{share(small), small} {
		require.Empty(t, atRisk(other))
	}

	// A recipient waits neither for a distribution nor behind a larger chain.
	w.send(share(small), "400wei", nil)
	w.send(share(large), "4", nil)
	require.Zero(t, w.show().Funds.Pot.ToInt().Sign())
	w.as(w.owner, "claim", "--payee", small.Hex()).ok(t)
	paid, err := w.l1.Client.BalanceAt(t.Context(), small, nil)
	require.NoError(t, err)
	require.EqualValues(t, 300, paid.Int64())
}

// With other code, claim would look for the deployed shares at another address.
func TestFeeSharesNeverChange(t *testing.T) {
	code, err := initcode.Find("FeeShares")
	require.NoError(t, err)
	require.Equal(t, "0x8c6cf3c26291025fe6aa950590105be192d771cb7ccd5e898ef51021364adfaf", crypto.Keccak256Hash(code).Hex())
}
