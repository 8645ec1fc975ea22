package flags

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/metrics"
	"github.com/ethereum/go-ethereum/node"
	"github.com/stretchr/testify/require"
	"github.com/urfave/cli/v2"
)

// listenRow is a row of docs/access.md's table of ports.
type listenRow struct {
	program  string
	flags    []string // without dashes
	fallback string
}

func listenTable(t *testing.T) (rows []listenRow) {
	text, err := os.ReadFile(filepath.Join("..", "..", "docs", "access.md"))
	require.NoError(t, err)
	_, section, ok := strings.Cut(string(text), "\n## Ports\n")
	require.True(t, ok)
	section, _, _ = strings.Cut(section, "\n## ")
	name := regexp.MustCompile("`--([^`]+)`")
	for line := range strings.Lines(section) {
		cells := strings.Split(line, "|")
		if len(cells) < 6 || !name.MatchString(cells[3]) {
			continue
		}
		r := listenRow{program: strings.TrimSpace(cells[1]), fallback: strings.TrimSpace(cells[4])}
		if r.program == "" { // the same as in the row before
			r.program = rows[len(rows)-1].program
		}
		for _, m := range name.FindAllStringSubmatch(cells[3], -1) {
			r.flags = append(r.flags, m[1])
		}
		rows = append(rows, r)
	}
	return rows
}

// at is how the table writes an address and a port.
func at(address string, port any) string {
	if address == "" {
		return fmt.Sprintf("off (%v)", port)
	}
	return fmt.Sprintf("%s:%v", address, port)
}

// The manual says what listens where by default. This compares it with the programs' defaults, and
// finds flags of op-node for an address to listen on that it does not have.
func TestListens(t *testing.T) {
	values := map[string]string{}
	var listening []string
	for _, f := range All([]uint64{901}) {
		d := f.(cli.DocGenerationFlag)
		name := f.Names()[0]
		values[name] = d.GetValue()
		host := !strings.HasPrefix(name, "vn.") // a virtual node's own servers are the host's
		if usage := strings.ToLower(d.GetUsage()); host && (strings.HasSuffix(name, ".addr") || strings.HasSuffix(name, ".listen")) && (strings.Contains(usage, "listening") || strings.HasPrefix(name, "shared-sequencer.")) {
			listening = append(listening, name)
		}
	}
	require.Contains(t, listening, "metrics.addr")
	geth := map[string]string{
		"authrpc.addr": at(node.DefaultConfig.AuthAddr, node.DefaultConfig.AuthPort),
		"http.addr":    at(node.DefaultHTTPHost, node.DefaultHTTPPort),
		"ws.addr":      at(node.DefaultWSHost, node.DefaultWSPort),
		"metrics.addr": at(metrics.DefaultConfig.HTTP, metrics.DefaultConfig.Port),
		"port":         "all interfaces, " + strings.TrimPrefix(node.DefaultConfig.P2P.ListenAddr, ":"),
	}
	var told []string
	for _, r := range listenTable(t) {
		want := geth[r.flags[0]]
		if r.program == "op-node" {
			for _, f := range r.flags {
				require.Contains(t, values, strings.Replace(f, "<chain>", "901", 1))
			}
			switch first := r.flags[0]; {
			case first == "vn.all.p2p.listen.ip":
				want = values[first] + ", any free port" // config keeps the chains apart
			case strings.HasSuffix(first, ".addr"):
				want = at(values[first], values[strings.TrimSuffix(first, "addr")+"port"])
			default:
				want = values[first]
			}
			told = append(told, r.flags[0])
		}
		require.Equal(t, want, r.fallback, "%s --%s", r.program, r.flags[0])
	}
	for _, name := range listening {
		require.True(t, slices.Contains(told, name), "--%s is not in the table", name)
	}
	require.Equal(t, loopback, values["vn.all.pprof.addr"])
}
