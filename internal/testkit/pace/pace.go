// Package pace is the one setting that slows tests down: TEST_PACE=2 doubles their block times and timeouts.
// Only tests and their harnesses import it.
package pace

import (
	"fmt"
	"os"
	"strconv"
	"time"
)

// Variable names the setting in the environment.
const Variable = "TEST_PACE"

// most keeps a block time below the sequencer drift, and a run within a day.
const most = 20

// Parse reads a value of the setting. Block times are whole seconds, so it is a whole number.
func Parse(text string) (uint64, error) {
	if text == "" {
		return 1, nil
	}
	factor, err := strconv.ParseUint(text, 10, 64)
	if err != nil || factor < 1 || factor > most {
		return 0, fmt.Errorf("%s=%s: expected a whole number from 1 to %d, by which tests slow down", Variable, text, most)
	}
	return factor, nil
}

// Seconds scales a block time.
func Seconds(n uint64) uint64 {
	factor, err := Parse(os.Getenv(Variable))
	if err != nil {
		panic(err)
	}
	return n * factor
}

// Of scales a timeout or an interval of the system under test.
func Of(d time.Duration) time.Duration { return d * time.Duration(Seconds(1)) }

// Hung bounds a wait for an event. No working machine reaches it, so no test may expect it to pass.
func Hung() time.Duration { return Of(3 * time.Minute) }
