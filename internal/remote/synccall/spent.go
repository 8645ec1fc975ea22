package synccall

import (
	"context"
	"encoding/json"
	"slices"
	"strings"

	"github.com/ethereum/go-ethereum/core/vm"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

// lacksGas says whether more gas might help a place that has used up its own. It does not help a callee that burns whatever it
// gets, as by an invalid opcode: that fails on one chain too. Only a trace tells the two apart.
func (d *Discovery) lacksGas(ctx context.Context, place uint8) (bool, error) {
	runs, _, err := d.try(engine.Traced(ctx), d.Subject, place)
	if err != nil {
		return false, err
	}
	var root client.Frame
	isTraced := json.Unmarshal(runs[0].Trace, &root) == nil
	return !isTraced || !burnsAll(root), nil
}

// burnsAll says whether a frame, or one below it, has halted with much gas left.
func burnsAll(f client.Frame) bool {
	halted := f.Error != "" && f.Error != vm.ErrExecutionReverted.Error()
	ranOut := strings.HasPrefix(f.Error, vm.ErrOutOfGas.Error()) && !strings.Contains(f.Error, vm.ErrWriteProtection.Error())
	return halted && !ranOut && f.GasUsed > intent.MaxGas || slices.ContainsFunc(f.Calls, burnsAll)
}
