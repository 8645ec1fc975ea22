package command

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	mrand "math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common/hexutil"
)

// gate stands before an origin, as a provider does. Its URL has a key.
type gate struct {
	url string

	mu    sync.Mutex // is held while a fault runs
	asked []string
	fault fault
}

// call is a request to a gate.
type call struct {
	Version string            `json:"jsonrpc"`
	ID      json.RawMessage   `json:"id"`
	Method  string            `json:"method"`
	Params  []json.RawMessage `json:"params,omitempty"`
}

// fault answers in place of an origin, unless it returns false. It may then have changed the call.
type fault func(w http.ResponseWriter, c *call) bool

// movedPath is where a gate has no faults.
const movedPath = "/moved"

func newGate(t testing.TB, to string) *gate {
	g := new(gate)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c := new(call)
		if json.NewDecoder(r.Body).Decode(c) != nil || r.Method != http.MethodPost {
			http.Error(w, "expected a POST with a call", http.StatusMethodNotAllowed)
			return
		}
		if strings.Contains(r.Referer(), secret) {
			t.Error("a redirect has passed the key on")
		}
		if r.URL.Path != movedPath && g.intercepts(w, c) {
			return
		}
		body, _ := json.Marshal(c)
		answer, err := http.Post(to, "application/json", bytes.NewReader(body))
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadGateway)
			return
		}
		defer answer.Body.Close()
		io.Copy(w, answer.Body)
	}))
	t.Cleanup(server.Close)
	g.url = server.URL + "/v2/" + secret
	return g
}

func (g *gate) intercepts(w http.ResponseWriter, c *call) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.asked = append(g.asked, c.Method)
	return g.fault != nil && g.fault(w, c)
}

func (g *gate) fail(f fault) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.fault = f
}

// takeAsked returns the methods since its last call, sorted.
func (g *gate) takeAsked() []string {
	g.mu.Lock()
	defer g.mu.Unlock()
	asked := slices.Sorted(slices.Values(g.asked))
	g.asked = nil
	return asked
}

func (c *call) mentions(text string) bool {
	return slices.ContainsFunc(c.Params, func(p json.RawMessage) bool { return bytes.Contains(p, []byte(text)) })
}

// span returns the blocks of a search for logs.
func (c *call) span() (from, to hexutil.Uint64) {
	var filter struct{ FromBlock, ToBlock hexutil.Uint64 }
	json.Unmarshal(c.Params[0], &filter)
	return filter.FromBlock, filter.ToBlock
}

func either(all ...fault) fault {
	return func(w http.ResponseWriter, c *call) bool {
		return slices.ContainsFunc(all, func(f fault) bool { return f(w, c) })
	}
}

func only(method string, f fault) fault {
	return func(w http.ResponseWriter, c *call) bool { return c.Method == method && f(w, c) }
}

func answering(members string) fault {
	return func(w http.ResponseWriter, c *call) bool {
		fmt.Fprintf(w, `{"jsonrpc":"2.0","id":%s,%s}`, c.ID, members)
		return true
	}
}

func erring(code int, message string) fault {
	return answering(fmt.Sprintf(`"error":{"code":%d,"message":%q}`, code, message))
}

var pruned, null = erring(-32000, "missing trie node"), answering(`"result":null`)

func refusing(status int) fault {
	return func(w http.ResponseWriter, _ *call) bool {
		http.Error(w, "no plan for /v2/"+secret, status)
		return true
	}
}

func hangingUp(http.ResponseWriter, *call) bool { panic(http.ErrAbortHandler) }

func redirecting(status int, path string) fault {
	return func(w http.ResponseWriter, _ *call) bool {
		w.Header().Set("Location", path)
		w.WriteHeader(status)
		return true
	}
}

func tooManyRequests(retryAfter string) fault {
	return func(w http.ResponseWriter, c *call) bool {
		w.Header().Set("Date", "Sat, 09 Jan 2027 12:00:00 GMT")
		w.Header().Set("Retry-After", retryAfter)
		return refusing(http.StatusTooManyRequests)(w, c)
	}
}

// limiting has a fault last from its first request until the fork has paused for so long.
func limiting(lasts time.Duration, f fault) fault {
	until := sync.OnceValue(func() time.Duration { return pauses.total() + lasts })
	return func(w http.ResponseWriter, c *call) bool { return pauses.total() < until() && f(w, c) }
}

// lagging is a backend that lacks an origin's blocks after some head, among them those that a hash names.
func lagging(head hexutil.Uint64) fault {
	return func(w http.ResponseWriter, c *call) bool {
		switch c.Method {
		case "eth_chainId":
			return false
		case "eth_getBlockByNumber", "eth_getBlockByHash", "eth_getTransactionByHash", "eth_getTransactionReceipt":
			return null(w, c)
		case "eth_feeHistory":
			return erring(-32000, "request beyond head block")(w, c)
		case "eth_getLogs":
			from, to := c.span()
			if c.mentions("blockHash") {
				return erring(-32000, "unknown block")(w, c)
			}
			if from > head {
				return answering(`"result":[]`)(w, c)
			}
			c.Params[0] = bytes.Replace(c.Params[0], fmt.Appendf(nil, `"toBlock":"%s"`, to), fmt.Appendf(nil, `"toBlock":"%s"`, min(to, head)), 1)
			return false
		default:
			return erring(-32000, "header not found")(w, c)
		}
	}
}

// mistaking answers with the first block for any that is named by its number.
func mistaking(_ http.ResponseWriter, c *call) bool {
	if c.Method == "eth_getBlockByNumber" && !c.mentions("latest") {
		c.Params[0] = json.RawMessage(`"earliest"`)
	}
	return false
}

// frugal is a provider that takes no block's hash in a param and no null, searches ten blocks at once, and has three blocks of fees.
func frugal(w http.ResponseWriter, c *call) bool {
	if c.mentions("blockHash") || c.mentions("null") {
		return erring(-32602, "invalid argument: json: cannot unmarshal object into Go value of type string")(w, c)
	}
	switch c.Method {
	case "eth_getLogs":
		if from, to := c.span(); to-from >= 10 {
			w.WriteHeader(http.StatusBadRequest)
			return erring(-32600, "you can make eth_getLogs requests with up to a 10 block range")(w, c)
		}
	case "eth_feeHistory":
		var blocks hexutil.Uint64
		json.Unmarshal(c.Params[0], &blocks)
		c.Params[0], _ = json.Marshal(min(blocks, 3))
	}
	return false
}

// passingFaults make those that no user may notice, each for a while from its first request.
func passingFaults(o *origin) map[string]func() fault {
	const limit, moment = 12 * time.Second, time.Millisecond
	lasting := func(d time.Duration, f fault) func() fault { return func() fault { return limiting(d, f) } }
	all := map[string]func() fault{
		"status 429":             lasting(limit, refusing(http.StatusTooManyRequests)),
		"Retry-After in seconds": lasting(limit, tooManyRequests("12")),
		"Retry-After as a date":  lasting(limit, tooManyRequests("Sat, 09 Jan 2027 12:00:12 GMT")),
		"status 502":             lasting(moment, refusing(http.StatusBadGateway)),
		"a broken connection":    lasting(moment, hangingUp),
		"a page of HTML":         lasting(moment, refusing(http.StatusOK)),
		"no result":              lasting(moment, answering(`"other":1`)),
		"a result of no type":    lasting(moment, answering(`"result":"busy"`)),
		"another block":          lasting(moment, mistaking),
		"a backend that lags":    lasting(moment, lagging(o.pinned.Number-20)),
	}
	for _, code := range []int{-32005, -32007, -32012, -32016, -32055, 1008} {
		all[fmt.Sprint("code ", code)] = lasting(limit, erring(code, "slow down"))
	}
	for _, status := range []int{301, 302, 303, 307, 308} {
		all[fmt.Sprint("redirect ", status)] = lasting(moment, redirecting(status, movedPath))
	}
	return all
}

// drawnFaults has a fault begin at drawn requests, with sound answers in between.
type drawnFaults struct {
	*mrand.Rand
	mu      sync.Mutex
	choices map[string]func() fault
	drawn   map[string]bool

	current fault
	left    int // requests until the next is drawn
}

func (d *drawnFaults) add(name string, start func() fault) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.choices[name] = start
}

func (d *drawnFaults) draw(w http.ResponseWriter, c *call) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.left == 0 {
		names := slices.Sorted(maps.Keys(d.choices))
		name := names[d.IntN(len(names))]
		d.current, d.left, d.drawn[name] = d.choices[name](), 12+d.IntN(8), true
	}
	d.left--
	return d.current(w, c)
}
