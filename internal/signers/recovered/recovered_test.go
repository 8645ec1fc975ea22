package recovered

import (
	"math/big"
	"math/rand"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/holiman/uint256"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

var home, other = big.NewInt(901), big.NewInt(902)

// signed has a new sender.
func signed(t *testing.T, signer types.Signer, data types.TxData) ([]byte, common.Address) {
	key, err := crypto.GenerateKey()
	require.NoError(t, err)
	raw, err := types.MustSignNewTx(key, signer, data).MarshalBinary()
	require.NoError(t, err)
	return raw, crypto.PubkeyToAddress(key.PublicKey)
}

func decode(t *testing.T, raw []byte) *types.Transaction {
	tx := new(types.Transaction)
	require.NoError(t, tx.UnmarshalBinary(raw))
	return tx
}

// Whatever was asked before, on whichever chain, the answers are those of op-geth.
func TestSendersAreThoseOfTheSigner(t *testing.T) {
	for _, seed := range testflags.Seeds(20) {
		rng, latest := rand.New(rand.NewSource(seed)), types.LatestSignerForChainID(home)
		typed, _ := signed(t, latest, &types.DynamicFeeTx{ChainID: home})
		protected, _ := signed(t, latest, &types.LegacyTx{})
		unprotected, _ := signed(t, types.HomesteadSigner{}, &types.LegacyTx{})
		unsigned, err := types.NewTx(&types.DynamicFeeTx{ChainID: home}).MarshalBinary()
		require.NoError(t, err)
		for range 50 {
			raw, chain := [][]byte{typed, protected, unprotected, unsigned}[rng.Intn(4)], []*big.Int{home, other}[rng.Intn(2)]
			signer := types.LatestSignerForChainID(chain)
			want, wantErr := types.Sender(signer, decode(t, raw))

			recalled := decode(t, raw)
			Recall(recalled)
			got, err := types.Sender(signer, recalled)
			require.Equal(t, []any{want, wantErr}, []any{got, err}, "seed %d", seed)

			lying := decode(t, raw)
			Give(chain, lying, common.Address{7})
			got, err = []func(*big.Int, *types.Transaction) (common.Address, error){Sender, InPassing}[rng.Intn(2)](chain, lying)
			require.Equal(t, []any{want, wantErr}, []any{got, err}, "seed %d", seed)
		}
	}
}

// A transaction keeps the first sender that it is given. So a false one shows whether it had any.
func TestAnotherCopyGetsTheSender(t *testing.T) {
	signer := types.LatestSignerForChainID(home)
	raw, from := signed(t, signer, &types.DynamicFeeTx{ChainID: home})
	recalled := func() common.Address {
		tx := decode(t, raw)
		Recall(tx)
		Give(home, tx, common.Address{7})
		got, err := types.Sender(signer, tx)
		require.NoError(t, err)
		return got
	}
	require.Equal(t, common.Address{7}, recalled())
	_, err := Sender(home, decode(t, raw))
	require.NoError(t, err)
	require.Equal(t, from, recalled())

	key, err := crypto.GenerateKey()
	require.NoError(t, err)
	for nonce := range uint64(capacity) {
		_, err = InPassing(home, types.MustSignNewTx(key, signer, &types.DynamicFeeTx{ChainID: home, Nonce: nonce}))
		require.NoError(t, err)
	}
	require.Equal(t, from, recalled(), "a gateway's plain transactions have pushed it out")
}

func TestEachForksSignerKeepsItsVerdict(t *testing.T) {
	latest, chain := types.NewPragueSigner(home), uint256.MustFromBig(home)
	signers := []types.Signer{
		types.HomesteadSigner{}, types.NewEIP155Signer(home), types.NewEIP2930Signer(home), types.NewLondonSigner(home),
		types.NewIsthmusSigner(home), latest, types.NewIsthmusSigner(other),
	}
	for _, data := range []types.TxData{
		&types.LegacyTx{}, &types.AccessListTx{ChainID: home}, &types.DynamicFeeTx{ChainID: home}, &types.BlobTx{ChainID: chain}, &types.SetCodeTx{ChainID: chain},
	} {
		raw, from := signed(t, latest, data)
		for i, signer := range signers {
			want, wantErr := types.Sender(signer, decode(t, raw))
			known := decode(t, raw)
			Give(home, known, from)
			got, err := types.Sender(signer, known)
			require.Equal(t, []any{want, wantErr}, []any{got, err}, "%T, signer %d", data, i)
		}
	}
}
