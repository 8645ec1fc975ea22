package statefile

import (
	"math/big"
	"os"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/stretchr/testify/require"
)

// Foundry 1.7.1 wrote these, after a script of the first dev key had created a contract with 5 wei, and 3 in its first slot.
var files = []string{"testdata/anvil.json", "testdata/anvil.hex", "testdata/forge.json"}

type slots = map[common.Hash]common.Hash

func TestFilesOfFoundry(t *testing.T) {
	deployer, funds := common.HexToAddress("0xf39fd6e51aad88f6f4ce6ab8827279cfffb92266"), new(big.Int).Lsh(common.Big1, 100)
	for _, file := range files {
		accounts, err := Read(file)
		require.NoError(t, err)
		genesis := types.GenesisAlloc{deployer: {Balance: funds}}
		require.Empty(t, Merge(genesis, accounts))
		contract := genesis[common.HexToAddress("0x5fbdb2315678afecb367f032d93f642f64180aa3")]
		require.Equal(t, slots{{}: {31: 3}}, contract.Storage, file)
		require.EqualValues(t, 5, contract.Balance.Int64(), file)
		require.Len(t, contract.Code, 80, file)
		require.EqualValues(t, 1, genesis[deployer].Nonce, file)
		require.Equal(t, funds, genesis[deployer].Balance, file)
	}
}

func TestContractsOfTheGenesisStay(t *testing.T) {
	own := types.Account{Code: []byte{1}, Balance: common.Big0, Storage: slots{{1}: {1}}}
	used := types.Account{Code: own.Code, Balance: common.Big2, Storage: slots{{2}: {2}}}
	other := types.Account{Code: []byte{2}, Balance: common.Big0}
	genesis := types.GenesisAlloc{{1}: own, {2}: own, {3}: own}
	ignored := Merge(genesis, types.GenesisAlloc{{1}: used, {2}: other, {3}: used, {4}: {Balance: common.Big0}}, common.Address{2}, common.Address{3})
	require.Equal(t, []common.Address{{1}, {2}}, ignored)
	used.Storage = slots{{1}: {1}, {2}: {2}}
	require.Equal(t, types.GenesisAlloc{{1}: own, {2}: own, {3}: used}, genesis)
}

func TestParse(t *testing.T) {
	const account = `{"0x0100000000000000000000000000000000000000":`
	short, err := parse([]byte(account+`{"storage":{"0x1":"0x102"}}}`), maxSize)
	require.NoError(t, err)
	require.Equal(t, slots{{31: 1}: {30: 1, 31: 2}}, short[common.Address{1}].Storage)

	packed, err := os.ReadFile(files[1])
	require.NoError(t, err)
	for text, want := range map[string]string{
		``:                            "unexpected end",
		`{"accounts":{}}`:             "no accounts",
		`{"transactions":[]}`:         "Address",
		account + `{"balance":"-1"}}`: `0000: "-1" is no number`,
		`0x1234`:                      "EOF",
		string(packed):                "more than 1000 bytes",
	} {
		_, err := parse([]byte(text), 1000)
		require.ErrorContains(t, err, want)
	}
}

// Whatever is accepted can be stored as a genesis, and read again.
func FuzzParse(f *testing.F) {
	for _, file := range files {
		data, err := os.ReadFile(file)
		require.NoError(f, err)
		f.Add(data)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		accounts, _ := parse(data, 1<<20)
		for _, a := range accounts {
			stored, err := a.MarshalJSON()
			require.NoError(t, err)
			require.NoError(t, new(types.Account).UnmarshalJSON(stored))
		}
	})
}
