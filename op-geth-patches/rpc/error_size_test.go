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

package rpc

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ethereum/go-ethereum/log"
)

type revertingService struct{}

// Revert fails with a reason that takes six times its length in JSON.
func (revertingService) Revert(length int) error { return errors.New(strings.Repeat("<", length)) }

func TestLongErrorsAreCountedAsSentAndLoggedShort(t *testing.T) {
	var logged bytes.Buffer
	defer log.SetDefault(log.Root())
	log.SetDefault(log.NewLogger(log.NewTerminalHandlerWithLevel(&logged, log.LevelWarn, false)))
	server := NewServer()
	server.SetBatchLimits(10, 500_000)
	require.NoError(t, server.RegisterName("test", revertingService{}))
	client := DialInProc(server)

	call := BatchElem{Method: "test_revert", Args: []any{100_000}}
	batch := []BatchElem{call, call}
	require.NoError(t, client.BatchCallContext(context.Background(), batch))
	client.Close()
	server.Stop()

	require.Len(t, batch[0].Error.Error(), 100_000)
	require.EqualError(t, batch[1].Error, errMsgResponseTooLarge)
	log.Warn("The last line") // takes the handler's lock, after which its buffer may be read
	require.Contains(t, logged.String(), "Served test_revert")
	require.Less(t, logged.Len(), 2*loggedErrorSize)
}
