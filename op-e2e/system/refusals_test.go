package system

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/preflight"
)

// harmless are the requests on whose answers no verdict rests, by the end of their names.
var harmless = map[string]string{
	"web3_clientVersion":           "only for the client's name in a line",
	"batch of eth_uninstallFilter": "the filters expire",
}

// TestChecksWhoseRequestsAreRefused runs check-config --online once for each of its requests to L1 and the clients, and refuses that one.
//
// Stage: all
func TestChecksWhoseRequestsAreRefused(t *testing.T) {
	for name, patched := range map[string]bool{"ours": true, "unpatched": false} {
		t.Run(name, func(t *testing.T) {
			s := start(t, processes(t), func(c *devnet.Config) {
				if !patched {
					c.Engines = unpatched(t, c)
				}
			})
			s.awaitSlots(2)
			gate := new(refusingGate)
			args := s.argsThrough(gate, patched)
			check := func(refuse request, as refusalForm) (verdicts, []request) {
				gate.begin(refuse, as)
				found := preflight.Check(s.ctx, args, preflight.Options{
					Online: true, Timeout: pace.Hung(), Getenv: func(string) string { return "" },
					Replaces: []string{gate.before(t, "old op-node", s.NodeRPC(chainA))},
				})
				return verdictsOf(found), gate.seen()
			}
			usual, requests := check(request{}, nil)
			t.Logf("%d requests:\n%s", len(requests), strings.Join(slices.Concat(usual.ok, usual.others), "\n"))
			require.NotEmpty(t, usual.ok)

			ofChainB := func(text string) bool { return strings.Contains(text, " 902") && !strings.Contains(text, " 901") } // it is asked the same
			neverWithdrawn := slices.DeleteFunc(slices.Clone(usual.ok), ofChainB)
			for _, refused := range requests {
				if server, _, _ := strings.Cut(refused.name, ":"); ofChainB(server) {
					continue
				}
				for form, as := range refusalForms {
					got, asked := check(refused, as)
					about := fmt.Sprintf("%s (%d) with %s", refused.name, refused.nth, form)
					if !slices.Contains(asked, refused) || count(asked, refused.name) > count(requests, refused.name) {
						continue // it was not needed this time, or was asked again
					}
					if isHarmless(refused) {
						continue
					}
					if len(without(got.others, usual.others)) == 0 {
						t.Errorf("%s goes unnoticed", about)
					}
					if len(got.ok) > len(usual.ok) {
						t.Errorf("%s is taken for an answer: %q", about, without(got.ok, usual.ok))
					}
					neverWithdrawn = without(neverWithdrawn, without(usual.ok, got.ok))
				}
			}
			require.Empty(t, neverWithdrawn, "these are ok whatever can be read")
		})
	}
}

func isHarmless(r request) bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(harmless)), func(end string) bool { return strings.HasSuffix(r.name, end) })
}

func without(all, some []string) []string {
	return slices.DeleteFunc(slices.Clone(all), func(line string) bool { return slices.Contains(some, line) })
}

// verdicts are the lines of a run, without the numbers of blocks, which go on.
type verdicts struct{ ok, others []string }

func verdictsOf(found []preflight.Finding) (v verdicts) {
	blocks := regexp.MustCompile(`(blocks?|after|to) \d+`)
	for _, f := range found {
		line := blocks.ReplaceAllString(f.Text, "$1 N")
		if f.Fine && !f.Unchecked {
			v.ok = append(v.ok, line)
		} else {
			v.others = append(v.others, line)
		}
	}
	return v
}

// argsThrough are the flags of a new op-node for the devnet's clients.
func (s *scenario) argsThrough(gate *refusingGate, patched bool) []string {
	key, err := s.Keys().Relayer()
	require.NoError(s.t, err)
	relayer := filepath.Join(s.t.TempDir(), "relayer.key")
	require.NoError(s.t, crypto.SaveECDSA(relayer, key))
	file := func(name string) string { return filepath.Join(s.GenesisDir(), name) }
	args := []string{
		"--l1", gate.before(s.t, "L1", s.L1().HTTP()), "--l1.beacon", gate.before(s.t, "beacon", s.L1().Beacon()),
		"--chains=901,902", "--data-dir", s.t.TempDir(), "--disable-p2p",
		"--vn.all.rollup.l1-chain-config", file(genesis.L1File), "--dependency-set", file(genesis.DepSetFile),
		"--shared-sequencer.enabled", "--shared-sequencer.same-slot-messages", "--shared-sequencer.sync-chains=901,902", "--shared-sequencer.relayer-key-file", relayer,
	}
	for _, id := range s.Chains() {
		client, vn := s.EngineProcess(id), fmt.Sprintf("--vn.%d.", id)
		auth := gate.before(s.t, fmt.Sprint("engine ", id), strings.Replace(client.Auth(), "ws://", "http://", 1))
		args = append(args, vn+"rollup.config", file(genesis.RollupFile(id)), vn+"l2", auth, vn+"l2.jwt-secret", client.JWTPath())
		if !patched {
			args = append(args, fmt.Sprintf("--shared-sequencer.engines.public=%d=%s", id, gate.before(s.t, fmt.Sprint("client ", id), client.HTTP())))
		}
	}
	return args
}

// request is the nth of a run with its name: the server, the method, and for a call its contract and function.
type request struct {
	name string
	nth  int
}

func count(requests []request, name string) int {
	return len(slices.DeleteFunc(slices.Clone(requests), func(r request) bool { return r.name != name }))
}

type rpcCall struct {
	ID     json.RawMessage
	Method string
	Params []json.RawMessage
}

func (c rpcCall) name() string {
	var call struct {
		To   common.Address
		Data string
	}
	if c.Method != "eth_call" || json.Unmarshal(c.Params[0], &call) != nil {
		return c.Method
	}
	return fmt.Sprintf("%s %s %.10s", c.Method, call.To, call.Data)
}

type refusalForm func(w http.ResponseWriter, calls []rpcCall, batch bool)

var refusalForms = map[string]refusalForm{
	"HTTP 503": func(w http.ResponseWriter, _ []rpcCall, _ bool) { w.WriteHeader(http.StatusServiceUnavailable) },
	"an error of JSON-RPC": func(w http.ResponseWriter, calls []rpcCall, batch bool) {
		if calls[0].Method == "" { // the beacon API has no such form
			w.WriteHeader(http.StatusTooManyRequests)
		}
		var answers []string
		for _, c := range calls {
			answers = append(answers, fmt.Sprintf(`{"jsonrpc":"2.0","id":%s,"error":{"code":-32000,"message":"try again later"}}`, c.ID))
		}
		text := strings.Join(answers, ",")
		if batch {
			text = "[" + text + "]"
		}
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, text)
	},
}

// refusingGate stands before servers, records their requests, and refuses one.
type refusingGate struct {
	mu     sync.Mutex
	urls   map[string]string // by the servers' names
	refuse request
	as     refusalForm
	asked  []request
}

func (g *refusingGate) begin(refuse request, as refusalForm) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.refuse, g.as, g.asked = refuse, as, nil
}

func (g *refusingGate) seen() []request {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.asked
}

// note returns how to refuse the request, or nil.
func (g *refusingGate) note(name string) refusalForm {
	g.mu.Lock()
	defer g.mu.Unlock()
	r := request{name, count(g.asked, name) + 1}
	g.asked = append(g.asked, r)
	if r != g.refuse {
		return nil
	}
	return g.as
}

// before returns the URL that leads to a server through the gate.
func (g *refusingGate) before(t *testing.T, server, target string) string {
	if known, ok := g.urls[server]; ok {
		return known
	}
	to, err := url.Parse(target)
	require.NoError(t, err)
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: to.Scheme, Host: to.Host})
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		r.Body = io.NopCloser(bytes.NewReader(body))
		calls, name := []rpcCall{{ID: []byte("1")}}, r.URL.Path
		batch := bytes.HasPrefix(body, []byte("["))
		switch {
		case batch && json.Unmarshal(body, &calls) == nil:
			name = "batch of " + calls[0].name()
		case json.Unmarshal(body, &calls[0]) == nil:
			name = calls[0].name()
		}
		if refuse := g.note(server + ": " + name); refuse != nil {
			refuse(w, calls, batch)
			return
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(front.Close)
	if g.urls == nil {
		g.urls = map[string]string{}
	}
	g.urls[server] = front.URL + to.Path
	return g.urls[server]
}
