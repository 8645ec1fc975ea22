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
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// request asks for a turn, and tells when that has begun.
func request(m *Miner, turns chan<- func()) {
	go func() {
		done, _ := m.AdmitRequest(context.Background(), 100)
		turns <- done
	}()
	synctest.Wait()
}

func TestIntakeHasTheProcessorsThatSessionsLeave(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	for processors, beside := range map[int]int{1: 0, 2: 1, 8: 4} {
		runtime.GOMAXPROCS(processors)
		synctest.Test(t, func(t *testing.T) {
			const requests = 20
			m, turns := new(Miner), make(chan func(), requests)
			resume := m.intake.yield()
			for range requests {
				request(m, turns)
			}
			require.Len(t, turns, beside)
			resume()
			synctest.Wait()
			require.Len(t, turns, processors)
			for range requests {
				(<-turns)()
			}
		})
	}
}

func TestIntakeBoundsWhatWaits(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	synctest.Test(t, func(t *testing.T) {
		m, gaveUp := new(Miner), make(chan error)
		resume := m.intake.yield()
		ctx, cancel := context.WithCancel(context.Background())
		go func() {
			_, err := m.AdmitRequest(ctx, maxWaiting)
			gaveUp <- err
		}()
		synctest.Wait()
		_, err := m.AdmitRequest(context.Background(), 1)
		require.ErrorIs(t, err, ErrIntakeFull)
		turns := make(chan func(), 2)
		go func() { turns <- m.AdmitGossip() }()
		synctest.Wait()

		cancel()
		require.ErrorIs(t, <-gaveUp, context.Canceled)
		request(m, turns)
		resume()
		for range 2 { // neither the turn nor the room of the cancelled one is lost
			done := <-turns
			require.NotNil(t, done)
			done()
		}
	})
}

func TestIntakeRestsWhileBlocksAreLate(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	synctest.Test(t, func(t *testing.T) {
		m := new(Miner)
		// turnsIn counts those of a millisecond, with a pause after each, while a session is opened so much ahead every second.
		turnsIn := func(seconds int, ahead int64, pause time.Duration) (turns int) {
			for range seconds {
				m.intake.opened(uint64(time.Now().Unix() + ahead))
				for began := time.Now(); time.Since(began) < time.Second; turns++ {
					done := m.AdmitGossip()
					time.Sleep(time.Millisecond)
					done()
					time.Sleep(pause)
				}
			}
			return turns
		}
		require.Equal(t, 10_000, turnsIn(10, 1, 0), "on time")
		require.Equal(t, 500, turnsIn(10, 0, 19*time.Millisecond), "late, under a light load")
		require.InDelta(t, 1000, turnsIn(10, 0, 0), 150, "late")
		turnsIn(2, 1, 0)
		require.Equal(t, 1000, turnsIn(1, 1, 0), "on time again")
	})
}

func TestIntakeRefusesBeforeLibrariesGiveUp(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	synctest.Test(t, func(t *testing.T) {
		m, began := new(Miner), time.Now()
		m.intake.yield()
		_, err := m.AdmitRequest(context.Background(), 1)
		require.ErrorIs(t, err, ErrIntakeFull)
		require.Equal(t, patience, time.Since(began))
	})
}
