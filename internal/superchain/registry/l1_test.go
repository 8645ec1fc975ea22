package registry

import (
	"math/big"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/params"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-node/rollup/derive"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/upgrades"
)

func TestAmsterdamIsKnown(t *testing.T) {
	for l1, at := range map[*params.ChainConfig]uint64{params.MainnetChainConfig: 1800974423, params.HoodiChainConfig: 1797361944, params.SepoliaChainConfig: 1791294816} {
		blobs := l1.BlobScheduleConfig.BPO2
		bpo2, next := &upgrades.Fork{ActivationTime: *l1.BPO2Time, BlobSchedule: blobs}, &upgrades.Fork{ActivationTime: at, BlobSchedule: blobs}
		for now, answer := range map[uint64]upgrades.Schedule{at - 1: {Current: bpo2, Next: next, Last: next}, at + 1: {Current: next}} {
			require.Empty(t, answer.OfL1(10, CorrectedL1(l1), time.Unix(int64(now), 0)), l1.ChainID)
		}
		require.Nil(t, l1.AmsterdamTime, "upstream has caught up on %s: delete its time", l1.ChainID)
	}
}

// Derivation prices the blobs of an L1 header at every fork that a config can name. optimism is written for go-ethereum, in
// which a fork without an entry in the blob schedule has its predecessor's. Where op-geth has none, derivation halts.
func TestBlobsArePricedAtEveryFork(t *testing.T) {
	op, err := Find("", 10)
	require.NoError(t, err)
	// This one has all forks, and entries only for some, as go-ethereum writes them.
	custom := *CorrectedL1(params.MainnetChainConfig)
	custom.ChainID, custom.BogotaTime = big.NewInt(900), new(*custom.AmsterdamTime+1)
	custom.BlobScheduleConfig = new(*custom.BlobScheduleConfig)
	custom.BlobScheduleConfig.Osaka = nil
	custom.BlobScheduleConfig.BPO3 = params.DefaultBPO3BlobConfig // which is not scheduled
	entries := map[string]*params.BlobConfig{
		"Cancun": params.DefaultCancunBlobConfig, "Prague": params.DefaultPragueBlobConfig, "Osaka": params.DefaultPragueBlobConfig,
		"BPO1": params.DefaultBPO1BlobConfig, "BPO2": params.DefaultBPO2BlobConfig, "Amsterdam": params.DefaultBPO2BlobConfig, "Bogota": params.DefaultBPO2BlobConfig,
	}
	for _, l1 := range []*params.ChainConfig{CorrectedL1(params.MainnetChainConfig), CorrectedL1(params.SepoliaChainConfig), CorrectedL1(params.HoodiChainConfig), &custom} {
		for field, value := range reflect.ValueOf(l1).Elem().Fields() {
			fork, isTime := strings.CutSuffix(field.Name, "Time")
			if !isTime || value.IsNil() || fork == "Shanghai" {
				continue
			}
			t.Run(l1.ChainID.String()+"/"+fork, func(t *testing.T) {
				require.Contains(t, entries, fork, "a new fork: add its prices")
				at, fraction := value.Elem().Uint(), entries[fork].UpdateFraction

				// Releases after v1.22.0 refuse the header unless this has an answer.
				blobs := l1.BlobConfig(l1.LatestFork(at))
				require.NotNil(t, blobs)
				require.Equal(t, fraction, blobs.UpdateFraction)

				header := &types.Header{Number: big.NewInt(1), Time: at, BaseFee: big.NewInt(7), ExcessBlobGas: new(3 * fraction)}
				l2Time := *op.Rollup.LagoonTime + 100
				deposit, err := derive.L1InfoDeposit(op.Rollup, l1, op.Rollup.Genesis.SystemConfig, 0, eth.HeaderBlockInfo(header), l2Time)
				require.NoError(t, err)
				info, err := derive.L1BlockInfoFromBytes(op.Rollup, l2Time, deposit.Data)
				require.NoError(t, err)
				require.Equal(t, big.NewInt(20), info.BlobBaseFee, "e^3")
			})
		}
	}
}
