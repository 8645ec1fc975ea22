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

package miner

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
)

type polledBackend struct {
	Backend
	BackendWithInterop
	polls chan context.Context
}

func (b polledBackend) QueryFailsafe(ctx context.Context) (bool, error) {
	b.polls <- ctx
	return false, nil
}

// A context that has only timed out is still held by the function that is to cancel it.
func TestPollOfTheFailsafeKeepsNothing(t *testing.T) {
	const tries = 30 // a poll may time out if the machine stalls
	backend := polledBackend{polls: make(chan context.Context, 2*tries)}
	miner := &Miner{backend: backend, lifeCtx: t.Context()}
	miner.startBackgroundInteropFailsafeDetection()
	for range tries {
		poll := <-backend.polls
		<-poll.Done()
		if poll.Err() == context.Canceled {
			return
		}
	}
	require.Fail(t, "no poll's context is released")
}
