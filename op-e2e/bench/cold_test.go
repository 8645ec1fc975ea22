package bench

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"math/big"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/log"
	"github.com/ethereum/go-ethereum/params"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/report"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/systemtest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
)

var coldOperators = flag.Int("operators", 4, "of TestColdReport")

const (
	coldReads = 7800
	coldSlots = 30
)

// coldRun is what a run of slots came to.
type coldRun struct {
	Slots int           `json:"slots"`
	Calls int           `json:"calls"`  // with cold reads, that their blocks have
	Late  report.Spread `json:"lateMs"` // from a block's timestamp until the first operator's client announces it, on all chains
	Load  float64       `json:"load"`   // of the machine, at the end
}

// TestColdReport is a report, and judges no figure. It measures how late the blocks of two chains are on unpatched clients:
// idle, and while one chain gets a call with 7,800 cold reads for each block. Without RETH it runs on the op-geth of `make stock`.
//
//	RETH=<path> go test -run TestColdReport ./op-e2e/bench -args -report cold.json
//
// Stage: all
func TestColdReport(t *testing.T) {
	if *reportPath == "" {
		t.Skip("needs -args -report FILE")
	}
	ctx := systemtest.Context(t)
	cfg := DefaultConfig(os.Stdout, systemtest.Logger(t, log.LevelInfo))
	cfg.Stock = systemtest.Root(t) + "/" + cfg.Stock
	cfg.Devnet.Reth = os.Getenv("RETH")
	dc := cfg.on(cfg.unpatched(), chainIDs(2))
	dc.Operators = *coldOperators
	d, err := devnet.Start(ctx, dc)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, d.Stop(context.WithoutCancel(ctx))) })

	chain := new(big.Int).SetUint64(dc.Chains[0])
	client, err := d.Eth(dc.Chains[0])
	require.NoError(t, err)
	user, err := devnet.User(0)
	require.NoError(t, err)
	var nonce uint64
	send := func(to *common.Address, data []byte) {
		require.NoError(t, client.SendTransaction(ctx, types.MustSignNewTx(user.Key, types.LatestSignerForChainID(chain), &types.DynamicFeeTx{
			ChainID: chain, Nonce: nonce, To: to, Data: data, Gas: params.MaxTxGas, GasTipCap: big.NewInt(1e6), GasFeeCap: big.NewInt(10 * params.GWei),
		})))
		nonce++
	}
	code := enginetest.ReadsByBlock(vm.SLOAD, coldReads)
	send(nil, append(common.FromHex(fmt.Sprintf("60%02x8060095f395ff3", len(code))), code...)) // returns the code after it
	contract := crypto.CreateAddress(user.Address, 0)
	require.NoError(t, devnet.WaitFor(ctx, "the contract", func(ctx context.Context) (bool, error) {
		deployed, err := client.CodeAt(ctx, contract, nil)
		return len(deployed) > 0, err
	}))

	measure := func(each func()) (run coldRun) {
		require.NoError(t, d.AwaitOnTime(ctx))
		watch := d.Watch()
		defer watch.Stop()
		// By the clock, so that a set that is late gets no less.
		tick := time.NewTicker(time.Duration(dc.L2BlockTime) * time.Second)
		defer tick.Stop()
		var late []time.Duration
		for run.Slots < coldSlots {
			select {
			case <-tick.C:
				each()
			case slot := <-watch.Slots():
				run.Slots++
				for _, b := range slot.Blocks {
					late = append(late, b.Late)
					run.Calls += int(b.GasUsed / (coldReads * params.ColdSloadCostEIP2929))
				}
			case <-ctx.Done():
				require.NoError(t, ctx.Err())
			}
		}
		machine, err := thisMachine()
		require.NoError(t, err)
		run.Late = report.SpreadOf(late)
		run.Load = machine.Load
		return run
	}
	idle := measure(func() {})
	cold := measure(func() {
		if nonce <= coldSlots {
			send(&contract, nil)
		}
	})
	data, err := json.MarshalIndent(map[string]any{"operators": dc.Operators, "engines": dc.Engines, "idle": idle, "cold": cold}, "", "  ")
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(*reportPath, append(data, '\n'), 0o644))
	t.Logf("%s", data)
	require.NotZero(t, cold.Calls)
}
