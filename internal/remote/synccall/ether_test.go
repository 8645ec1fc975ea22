package synccall_test

import (
	"fmt"
	"math/rand"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/core/vm/program"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/relay"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

const etherIsPaused = "ETHLiquidity_Paused(): a guardian on L1 has paused"

var liquidityContract = contract("ETHLiquidity")

// fromL1 stands in for L2CrossDomainMessenger. It passes a call on to ETHLiquidity, and answers each getter with zero.
func fromL1() []byte {
	p := program.New().Op(vm.CALLDATASIZE, vm.PUSH0, vm.PUSH0, vm.CALLDATACOPY)
	p.Op(vm.PUSH0, vm.PUSH0, vm.CALLDATASIZE, vm.PUSH0, vm.PUSH0).Push(predeploys.ETHLiquidityAddr).Op(vm.GAS, vm.CALL)
	return p.Return(1024, 32).Bytes()
}

func (w *world) pauseEther(chain uint64) {
	w.does(someone, chain, predeploys.L2CrossDomainMessengerAddr, 0, must(liquidityContract().ABI.Pack("setPaused", true, common.Big1)))
	require.Equal(w.t, common.Big1, w.view(chain, predeploys.ETHLiquidityAddr, must(liquidityContract().ABI.Pack("paused"))))
}

// requireAllRelayed checks that each message in the blocks is executed on its destination, and returns how many there are. A
// router cannot call refundETH, so the ether of any other would be lost.
func (w *world) requireAllRelayed() (sent int) {
	w.t.Helper()
	var logs []relay.Log
	for chain, own := range w.logs {
		for _, l := range own {
			logs = append(logs, relay.Log{Chain: sequence.ChainID(chain), Log: l})
			if _, sends := relay.Destination(l); sends {
				sent++
			}
		}
	}
	for _, id := range rollups {
		require.Empty(w.t, relay.Pending(sequence.ChainID(id), logs), "messages to chain %d", id)
	}
	return sent
}

// Wherever ether meets a pause, its sender hears of it, and the operator pays for nothing.
func TestPausedEther(t *testing.T) {
	trips := map[string][]step{"out": {call(a, pay(b, ether, 5))}, "home": {call(b, pay(a, ether, 5))}}
	for name, steps := range trips {
		for _, paused := range []uint64{chainA, chainB} {
			t.Run(fmt.Sprint(name, " with a pause on ", paused), func(t *testing.T) {
				by(t, allWays, func(_ *testing.T, w *world) {
					w.pauseEther(paused)
					w.fails(w.intend(steps...), etherIsPaused) // which leaves no trace
				})
			})
		}
	}
}

// Random trees send ether, and catch reverts. In every other one, a chain's ether is paused.
func TestRoutersLeaveNoEtherUnrelayed(t *testing.T) {
	for _, y := range allWays {
		t.Run(y.String(), func(t *testing.T) {
			var sent int
			for _, seed := range testflags.Seeds(*trees / 2) {
				t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
					w := y.world(t)
					if seed%2 == 0 {
						w.pauseEther(rollups[rand.New(rand.NewSource(seed)).Intn(len(rollups))])
					}
					supply := w.supply()
					w.lead(w.roomy(y.possible(randomSteps(seed))))
					sent += w.requireAllRelayed()
					require.Equal(t, supply, w.supply())
				})
			}
			t.Logf("%d messages", sent)
			if len(testflags.Seeds(*trees/2)) > 1 {
				require.Positive(t, sent)
			}
		})
	}
}
