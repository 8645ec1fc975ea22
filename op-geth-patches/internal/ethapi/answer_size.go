// Copyright 2026 The op-shared-sequencer Authors
// This file is an addition to the go-ethereum library.
//
// It is free software: you can redistribute it and/or modify it under the terms
// of the GNU Lesser General Public License as published by the Free Software
// Foundation, either version 3 of the License, or (at your option) any later
// version.
//
// It is distributed in the hope that it will be useful, but WITHOUT ANY WARRANTY;
// without even the implied warranty of MERCHANTABILITY or FITNESS FOR A
// PARTICULAR PURPOSE. See the GNU Lesser General Public License for more details.
//
// You should have received a copy of the GNU Lesser General Public License along
// with the go-ethereum library. If not, see <http://www.gnu.org/licenses/>.

package ethapi

import (
	"context"
	"fmt"

	"github.com/ethereum/go-ethereum/core"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/internal/largeanswer"
)

const (
	// maxSimulationSize bounds the JSON of a simulation's outputs and logs. Gas does not: memory is cheap in small amounts, so a
	// thousand calls can return twenty times as much as one.
	maxSimulationSize = 16 << 20
	// maxReasonSize is how much of a revert's reason its message repeats. JSON can take six bytes for each, and the data has them all.
	maxReasonSize = 4 << 10
)

// LogSize is about the size of a log in JSON.
func LogSize(log *types.Log) int {
	const fields, topic = 330, 69
	return fields + topic*len(log.Topics) + 2*len(log.Data)
}

// AwaitLogs is largeanswer.Await for an answer of logs.
func AwaitLogs(ctx context.Context, logs []*types.Log) error {
	return largeanswer.Await(ctx, sizeOfLogs(logs))
}

func awaitReceipts(ctx context.Context, receipts ...*types.Receipt) error {
	const fields = 1200
	size := 0
	for _, receipt := range receipts {
		size += fields + sizeOfLogs(receipt.Logs)
	}
	return largeanswer.Await(ctx, size)
}

func awaitOutput(ctx context.Context, output []byte) error {
	return largeanswer.Await(ctx, 2*len(output))
}

func (sim *simulator) awaitAnswer(ctx context.Context) error {
	return largeanswer.Await(ctx, sim.answerSize)
}

func sizeOfLogs(logs []*types.Log) (size int) {
	for _, log := range logs {
		size += LogSize(log)
	}
	return size
}

// countAnswer adds the result of a call to the simulation's answer, and refuses one that is too large.
func (sim *simulator) countAnswer(result *core.ExecutionResult, logs []*types.Log) error {
	sim.answerSize += 2 * len(result.ReturnData)
	if result.Failed() {
		sim.answerSize += 6 * min(len(result.ReturnData), maxReasonSize)
	}
	sim.answerSize += sizeOfLogs(logs)
	if sim.answerSize > maxSimulationSize {
		return &clientLimitExceededError{fmt.Sprintf("the outputs and logs of the calls have more than %d MiB: simulate fewer calls at a time", maxSimulationSize>>20)}
	}
	return nil
}

func shortReason(reason string) string {
	if len(reason) <= maxReasonSize {
		return reason
	}
	return reason[:maxReasonSize] + "... (truncated)"
}
