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

package native_test

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ethereum/go-ethereum/eth/tracers"
	"github.com/ethereum/go-ethereum/params"
)

// A timeout calls Stop in a goroutine of its own, where a panic ends the process.
func TestPreimageTracerCanBeStopped(t *testing.T) {
	tracer, err := tracers.DefaultDirectory.New("keccak256PreimageTracer", new(tracers.Context), nil, params.TestChainConfig)
	require.NoError(t, err)
	require.NotNil(t, tracer.Stop)

	timeout := errors.New("timeout")
	tracer.Stop(timeout)
	_, err = tracer.GetResult()
	require.ErrorIs(t, err, timeout)
}
