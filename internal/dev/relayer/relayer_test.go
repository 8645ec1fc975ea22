package relayer

import (
	"testing"

	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-chain-ops/devkeys"
)

func TestOnlyStoredDevnetsRelayWithAnAccountOfTheMnemonic(t *testing.T) {
	mnemonic, err := devkeys.NewMnemonicDevKeys(devkeys.TestMnemonic)
	require.NoError(t, err)
	former, err := mnemonic.Address(devkeys.UserKey(20))
	require.NoError(t, err)
	require.Equal(t, former, crypto.PubkeyToAddress(KeyFor(types.GenesisAlloc{former: {}}).PublicKey))
	require.Equal(t, Address(), crypto.PubkeyToAddress(KeyFor(types.GenesisAlloc{former: {}, Address(): {}}).PublicKey))
	require.NotEqual(t, former, Address())
}
