// Package geth has the settings of every op-geth that serves an operator, wherever it keeps its files and listens. Devnets
// and init take them from here, so that what is tested is what operators run.
package geth

// Setting is a flag without its dashes, and its value.
type Setting struct{ Flag, Value string }

// Settings suit upstream's op-geth and those of earlier releases too.
func Settings() []Setting {
	return []Setting{
		{"syncmode", "full"}, // with snap, the default, the chain makes no blocks
		{"ipcdisable", "true"},
		{"nodiscover", "true"},
		{"nat", "none"},
		{"rollup.txpool.trusted-peers-only", "true"}, // or whoever knows its enode would read the pool
		{"txpool.nolocals", "true"},                  // or all that comes by RPC would be exempt from the pool's limits
		{"txpool.journalremotes", "true"},            // or a restart would then empty the pool
	}
}

// Flags are Settings for a command line.
func Flags() (flags []string) {
	for _, s := range Settings() {
		flags = append(flags, "--"+s.Flag+"="+s.Value)
	}
	return flags
}
