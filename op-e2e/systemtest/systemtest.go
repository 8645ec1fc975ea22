// Package systemtest has what tests of whole systems share: their flags, logs and time.
//
//	go test ./op-e2e/system -run TestKill -args -log info -seed 7
package systemtest

import (
	"context"
	"flag"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/log"
	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	oplog "github.com/ethereum-optimism/optimism/op-service/log"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
)

var (
	seed  = flag.Uint64("seed", 0, "seed of a test's random choices; 0: the test's own")
	level *slog.Level // nil: the test's own
)

func init() {
	flag.Func("log", "least `level` that is logged: trace, debug, info, warn or error (default: the test's own)", func(s string) error {
		l, err := oplog.LevelFromString(s)
		level = &l
		return err
	})
}

// Seed is that of the flag -seed, or the test's own. It is named if the test fails.
func Seed(t *testing.T, own uint64) uint64 {
	if *seed != 0 {
		own = *seed
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the same random choices again: -args -seed %d", own)
		}
	})
	return own
}

// Level is that of the flag -log, or the test's own.
func Level(own slog.Level) slog.Level {
	if level != nil {
		return *level
	}
	return own
}

// Root is the repository.
func Root(t testing.TB) string {
	t.Helper()
	at, err := filepath.Abs(".")
	require.NoError(t, err)
	for ; at != filepath.Dir(at); at = filepath.Dir(at) {
		if _, err := os.Stat(filepath.Join(at, "go.work")); err == nil {
			return at
		}
	}
	require.Fail(t, "there is no repository around the test")
	return ""
}

// Dir is build/system of the repository, for what outlives a test.
func Dir(t *testing.T) string {
	dir := filepath.Join(Root(t), "build", "system")
	require.NoError(t, os.MkdirAll(dir, 0o755))
	return dir
}

// LogFile is where the services of a test log. It is named if the test fails.
func LogFile(t *testing.T) string {
	path := filepath.Join(Dir(t), strings.ReplaceAll(t.Name(), "/", "_")+".log")
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("log of all services: %s", path)
		}
	})
	return path
}

// Logger writes to the test's log file, anew in each run.
func Logger(t *testing.T, own slog.Level) log.Logger {
	f, err := os.Create(LogFile(t))
	require.NoError(t, err)
	t.Cleanup(func() { _ = f.Close() })
	return log.NewLogger(log.NewTerminalHandlerWithLevel(f, Level(own), false))
}

// Patience bounds a test, so that a system that makes no progress fails it. Context scales it by the pace.
const Patience = 10 * time.Minute

// Context ends when the test's time is over.
func Context(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), pace.Of(Patience))
	t.Cleanup(cancel)
	return ctx
}

// GethGoroutines are those that op-geth leaves running when it is closed.
func GethGoroutines() []goleak.Option {
	const geth = "github.com/ethereum/go-ethereum/"
	return []goleak.Option{
		goleak.IgnoreAnyFunction(geth + "eth/catalyst.(*ConsensusAPI).heartbeat"),
		goleak.IgnoreAnyFunction(geth + "core.(*txSenderCacher).cache"),
		goleak.IgnoreAnyFunction(geth + "miner.(*Miner).buildPayload.func1"),
		goleak.IgnoreTopFunction("github.com/syndtr/goleveldb/leveldb.(*DB).mpoolDrain"),
	}
}
