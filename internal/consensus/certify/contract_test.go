package certify

import (
	"encoding/json"
	"math/big"
	"os"
	"slices"
	"testing"

	"github.com/ethereum/go-ethereum/accounts/abi"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/state"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/core/vm/runtime"
	"github.com/ethereum/go-ethereum/rlp"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/vectors"
)

// verifier is CertificateVerifier, deployed in an EVM in memory.
type verifier struct {
	abi     abi.ABI
	cfg     *runtime.Config
	address common.Address
}

func deploy(t *testing.T, trust client.Trust) *verifier {
	data, err := os.ReadFile("../../../build/contracts/forge-artifacts/CertificateVerifier.sol/CertificateVerifier.json")
	require.NoError(t, err, "run `make contracts`")
	var artifact struct {
		ABI      abi.ABI
		Bytecode struct{ Object hexutil.Bytes }
	}
	require.NoError(t, json.Unmarshal(data, &artifact))
	db, err := state.New(types.EmptyRootHash, state.NewDatabaseForTesting())
	require.NoError(t, err)
	v := &verifier{abi: artifact.ABI, cfg: &runtime.Config{GasLimit: 10_000_000, Value: new(big.Int), State: db}}
	_, v.address, _, err = runtime.Create(append(artifact.Bytecode.Object, trust.VerifierArgs()...), v.cfg)
	require.NoError(t, err)
	return v
}

// call returns the gas of the execution, and of the calldata at 16 for each byte that is not zero and 4 for the others.
func (v *verifier) call(data []byte) (out []byte, gas uint64, err error) {
	out, left, err := runtime.Call(v.address, data, v.cfg)
	gas = v.cfg.GasLimit - left + 4*uint64(len(data))
	for _, b := range data {
		gas += 12 * uint64(min(b, 1))
	}
	return out, gas, err
}

func TestSpecContract(t *testing.T) {
	for _, vector := range vectors.Load(t, "certificates2.json") {
		t.Run(vector.Name, func(t *testing.T) {
			var a client.Certified
			require.NoError(t, rlp.DecodeBytes(vector.Encoding, &a))
			v := deploy(t, client.Trust{Set: testSet, Epoch: hexutil.Uint64(vector.Given["epoch"][0]), Signers: common.Hash(vector.Given["signers"])})
			var calls [][]byte
			for _, c := range a.HandOvers {
				calls = append(calls, c.HandOverCall())
			}
			for _, p := range a.Receipts {
				data, err := a.Certificate.ReceiptCall(&p)
				require.NoError(t, err)
				calls = append(calls, data)
			}
			for i, data := range calls {
				out, gas, err := v.call(data)
				if err != nil {
					require.ErrorIs(t, err, vm.ErrExecutionReverted)
					require.NotEmpty(t, out, "it says why")
					require.NotEmpty(t, vector.Breaks)
					return
				}
				if i < len(a.HandOvers) || vector.Breaks != "" {
					continue
				}
				t.Logf("a receipt with its certificate: %d gas", gas)
				want, err := a.Certificate.Statement.Receipt(&a.Receipts[i-len(a.HandOvers)])
				require.NoError(t, err)
				type log struct {
					Emitter common.Address
					Topics  []common.Hash
					Data    []byte
				}
				logs := []log{}
				for _, l := range want.Logs {
					logs = append(logs, log{l.Address, l.Topics, l.Data})
				}
				packed, err := v.abi.Methods["verifyReceipt"].Outputs.Pack(want.Success, logs)
				require.NoError(t, err)
				require.Equal(t, packed, out)
			}
			require.Empty(t, vector.Breaks, "the contract accepts it")
		})
	}
}

func TestGas(t *testing.T) {
	for _, n := range []int{4, 10, 40} {
		h := &history{set: setOf(slices.Repeat([]uint64{1}, n)...)}
		c := certificateOf(t, h.agree(slotOf(1, 0)[0], nil))
		_, gas, err := deploy(t, c.Signers.Trust(testSet)).call(c.VerifyCall())
		require.NoError(t, err)
		each := gas / uint64(len(c.Signatures))
		t.Logf("%d operators, %d signatures: %d gas, %d for each", n, len(c.Signatures), gas, each)
		require.Less(t, each, uint64(10_000))
	}
}
