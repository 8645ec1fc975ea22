// Package upgrades finds out whether op-node will stay on a chain. It compares op-node's settings with those of
// others: the Superchain registry, another op-node, the execution client and L1.
package upgrades

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ethereum-optimism/optimism/op-node/rollup"
)

// Level says how grave a Risk is.
type Level uint8

const (
	// Possible: the operator may have meant it.
	Possible Level = iota
	// Ahead: the settings are right until an upgrade that this release does not know.
	Ahead
	// Certain: the operator leaves the chain, or no block becomes safe.
	Certain
	// Unfit: the operator would follow the chain, but must not build or check its new blocks.
	Unfit
)

// Risk is a reason why an operator may leave a chain. Its text says what to do, and names no file or address.
type Risk struct {
	Level Level
	Text  string
	// From is the timestamp of the first block that it concerns. 0: it does not depend on the time.
	From uint64
	// Chain is set in a list that has the risks of several.
	Chain uint64
}

// Riskf makes a Risk of a chain.
func Riskf(level Level, chain any, format string, args ...any) Risk {
	return Risk{Level: level, Text: fmt.Sprintf("chain %v: %s", chain, fmt.Sprintf(format, args...))}
}

func (r Risk) from(timestamp uint64) Risk {
	r.From = timestamp
	return r
}

// When writes a timestamp for flags and for people.
func When(at uint64) string {
	return fmt.Sprintf("%d (%s)", at, time.Unix(int64(at), 0).UTC().Format("2006-01-02 15:04:05 UTC"))
}

func unknownAt(at uint64, now time.Time) Level {
	if at > uint64(now.Unix()) {
		return Ahead
	}
	return Certain
}

// Unknown announces the upgrades that a source has and this release lacks.
func Unknown(chain any, source string, times map[string]uint64, now time.Time) (out []Risk) {
	for _, name := range slices.Sorted(maps.Keys(times)) {
		out = append(out, Riskf(unknownAt(times[name], now), chain, "%s has the upgrade %s at %s, which this release does not know: install one that does",
			source, name, When(times[name])).from(times[name]))
	}
	return out
}

// Parse reads a rollup config as op-node does. It also returns the times of the upgrades that op-node ignores, by name.
func Parse(rollupJSON []byte) (known *rollup.Config, unknown map[string]uint64, err error) {
	var all map[string]json.RawMessage
	known = new(rollup.Config)
	for _, into := range []any{&all, known} {
		if err := json.NewDecoder(bytes.NewReader(rollupJSON)).Decode(into); err != nil {
			return nil, nil, err
		}
	}
	read := fields(known)
	unknown = map[string]uint64{}
	for key, value := range all {
		var at *uint64
		name, ok := strings.CutSuffix(key, "_time")
		if ok && read[key] == "" && json.Unmarshal(value, &at) == nil && at != nil {
			unknown[name] = *at
		}
	}
	return known, unknown, nil
}

// TakeInterop removes Lagoon's former name from the result of Parse, and returns its time, if any.
func TakeInterop(unknown map[string]uint64) *uint64 {
	at, ok := unknown["interop"]
	if !ok {
		return nil
	}
	delete(unknown, "interop")
	return &at
}
