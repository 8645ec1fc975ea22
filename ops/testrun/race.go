package main

import (
	"cmp"
	"os"
	"os/exec"
	"slices"
)

// core is where the goroutines of a node meet. `make test-more` runs these directories under the race detector.
var core = []string{
	"op-shared-sequencer/sequencer", "op-shared-sequencer/slots", "op-shared-sequencer/chains", "op-shared-sequencer/builder",
	"op-shared-sequencer/bundlepool", "op-shared-sequencer/executor", "op-shared-sequencer/ledger", "op-shared-sequencer/rotation",
	"op-shared-sequencer/rpc", "op-shared-sequencer/stream", "op-shared-sequencer/l1",
	"internal/consensus", "internal/market/bundlegossip", "internal/market/intake", "internal/messages/backlog",
	"internal/remote/door", "internal/remote/gateway", "internal/wire/jsonrpc", "internal/wire/overload", "internal/wire/pulse",
}

// bystanders are libraries that tests link, but hardly run. They compile sooner without the optimiser.
var bystanders = []string{
	"github.com/andybalholm/brotli/...", "github.com/dop251/goja/...", "github.com/getsentry/...", "github.com/huin/...",
	"github.com/influxdata/...", "github.com/libp2p/...", "github.com/miekg/...", "github.com/pion/...", "github.com/quic-go/...",
	"go.opentelemetry.io/...", "go.uber.org/...", "golang.org/x/net/...", "golang.org/x/text/...", "google.golang.org/...",
}

// arithmetic are the libraries that the race detector does not watch: they would take much of the time.
var arithmetic = []string{
	"compress/...", "crypto/internal/fips140/...", "filippo.io/...", "golang.org/x/crypto/...",
	"github.com/consensys/gnark-crypto/...", "github.com/crate-crypto/...", "github.com/decred/dcrd/...",
	"github.com/golang/snappy/...", "github.com/oasisprotocol/curve25519-voi/...", geth + "/core/vm", geth + "/crypto/...",
	"regexp/...",
}

// codecs are not watched either. They reach the fields of our values through reflect, and that is watched unless it is inlined.
var codecs = []string{"encoding/json", geth + "/rlp"}

// busy are the packages in which tests spend more time than inlining takes the compiler. The others get none.
var busy = []string{
	"std", "github.com/holiman/uint256",
	geth + "/common/...", geth + "/core/state", geth + "/core/types", geth + "/trie",
}

// withRace is a go command with the race detector, which needs cgo. Its reports need no debugging information.
func withRace(command string) string {
	if _, err := exec.LookPath(cmp.Or(os.Getenv("CC"), "cc")); err != nil {
		return "echo 'SKIPPED: the race detector, which needs a C compiler' && " + command
	}
	command = "CGO_ENABLED=1 CGO_CFLAGS='-O1 -DZSTD_NO_INLINE' CGO_LDFLAGS= GORACE=atexit_sleep_ms=0 " + command + "-race "
	compile := func(flags string, patterns ...string) { // the last one that matches a package counts
		for _, pattern := range patterns {
			command += "'-gcflags=" + pattern + "=-dwarf=false" + flags + "' "
		}
	}
	compile(" -l", "all")
	compile("", busy...)
	compile(" -N -l", bystanders...)
	compile(" -race=false", arithmetic...)
	compile(" -race=false -l", codecs...)
	return command
}

// sequential says whether a test computes for long in one goroutine. The race detector finds nothing there, and makes it
// several times slower. The tests of upstream's downloader begin with such work, whichever of them runs.
// It also lists the test that makes that downloader sync, whose goroutines have races of their own.
func sequential(t test) bool {
	tests := []string{
		"TestAgainstModel", "TestDifferential", "TestModel", "TestSaveChanges",
		"TestSameSeedSameRun", "TestSeedsFindEvidence", "TestSeedsFindHalts", "TestSeedsFindLockHalt", "TestSim",
		"TestDrawnBacklogs", "TestLateAnswersLoseNoRound", "TestChoresCauseNoSwings", "TestStallEmptiesNoBlock", // their goroutines are those of TestSetUnderBacklog, which is watched
		"TestUnknownHeadWithPeers",
	}
	packages := []string{geth + "/core/state", geth + "/core/types", geth + "/core/vm", geth + "/eth/downloader"}
	return slices.Contains(tests, t.name) || slices.Contains(packages, t.pkg)
}
