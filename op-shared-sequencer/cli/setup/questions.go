package setup

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/endpoints"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/internal/card"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

// Answers are init's flags as they were typed.
type Answers struct {
	L1, Beacon, From, Chains string
	Engines, JWTs, Public    []string // each <chain>=<value>
	Enodes                   []string // likewise
	Host, Operators          string
	Peers                    []string
	Follower, Sentry         bool
	Behind                   []string
	// Ask gets an answer that is missing. It is nil if nobody can be asked.
	Ask func(prompt string) (string, error)
}

// Plan checks the answers, and asks for the others.
func (a Answers) Plan() (p Plan, err error) {
	if a.L1 != "" && a.Beacon != "" && a.From != "" {
		a.Ask = nil // the rest has defaults, and scripts run on terminals too
	}
	if p.L1, err = a.get("l1", a.L1, "URL of L1's RPC (devnet l1 has http://127.0.0.1:8545)", listOf(rpcURL)); err != nil {
		return p, err
	}
	if p.Beacon, err = a.get("l1-beacon", a.Beacon, "URL of L1's beacon API (devnet l1 has http://127.0.0.1:5052)", listOf(urlOf("http", "https"))); err != nil {
		return p, err
	}
	var ids []uint64
	if p.From, err = a.get("from", a.From, "Directory with the chains' files, such as rollup-901.json", func(s string) (dir string, err error) {
		if dir, err = existing(s); err == nil {
			ids, err = ChainsIn(dir)
		}
		return dir, err
	}); err != nil {
		return p, err
	}
	if _, err = a.get("chains", a.Chains, fmt.Sprintf("Chain IDs %v", ids), func(s string) (_ string, err error) {
		p.Chains, err = parseChains(s, ids)
		return s, err
	}); err != nil {
		return p, err
	}
	if err := a.engines(p.Chains); err != nil {
		return p, err
	}
	p.Set, err = a.set()
	return p, err
}

// reader checks an answer, and returns it as it is used.
type reader func(string) (string, error)

// get reads a flag. If it was not given, it asks until an answer is good.
func (a Answers) get(flag, given, prompt string, read reader) (string, error) {
	if given != "" || a.Ask == nil {
		value, err := read(input.Unquote(given))
		if err != nil {
			return "", fmt.Errorf("--%s: %w", flag, err)
		}
		return value, nil
	}
	for complaint := ""; ; {
		answer, err := a.Ask(complaint + prompt + ": ")
		if err != nil {
			return "", fmt.Errorf("--%s: no answer: %w", flag, err)
		}
		value, err := read(input.Unquote(answer))
		if err == nil {
			return value, nil
		}
		complaint = "  " + err.Error() + "\n"
	}
}

func (a Answers) engines(chains []Chain) error {
	engines, err1 := byChain("engine", a.Engines, chains)
	jwts, err2 := byChain("engine-jwt-secret", a.JWTs, chains)
	public, err3 := byChain("engine-public", a.Public, chains)
	enodes, err4 := byChain("engine-enode", a.Enodes, chains)
	if err := cmp.Or(err1, err2, err3, err4); err != nil {
		return err
	}
	for i := range chains {
		c := &chains[i]
		var err error
		c.Engine, err = a.get("engine", engines[c.ID], c.name("Chain %d: URL of the Engine API of a client that runs [set up an op-geth]"), optional(rpcURL))
		switch {
		case err != nil:
		case c.Engine != "":
			if c.JWT, err = a.get("engine-jwt-secret", jwts[c.ID], "  File with its JWT secret", existing); err == nil {
				c.Public, err = a.get("engine-public", public[c.ID], "  URL of its public RPC [it is this project's op-geth]", optional(rpcURL))
			}
		case jwts[c.ID] != "" || public[c.ID] != "":
			err = errors.New("--engine-jwt-secret and --engine-public are for a client that runs: expected --engine too")
		}
		if err == nil {
			err = c.setEnode(input.Unquote(enodes[c.ID]))
		}
		if err != nil {
			return fmt.Errorf("chain %d: %w", c.ID, err)
		}
	}
	return nil
}

func (c *Chain) setEnode(enode string) error {
	switch {
	case enode == "":
		return nil
	case c.Engine == "":
		return errors.New("--engine-enode is for a client that runs: expected --engine too")
	}
	if err := card.CheckEnode(enode); err != nil {
		return fmt.Errorf("--engine-enode: %w", err)
	}
	c.Enode = enode
	return nil
}

func (a Answers) set() (*Set, error) {
	switch {
	case len(a.Behind) > 0 && (a.Follower || a.Sentry || a.Host != ""):
		return nil, errors.New("--behind: it is for an operator that nobody dials: expected no --host, --sentry or --follower")
	case len(a.Behind) > 0:
		return &Set{Behind: a.Behind, Genesis: a.Operators, Peers: a.Peers}, nil
	case a.Sentry && (a.Follower || a.Host == ""):
		return nil, errors.New("--sentry: expected --host, at which the others reach this machine, and no --follower")
	case a.Follower && a.Host != "":
		return nil, errors.New("--follower: it dials the operators, and nobody dials it: expected no --host")
	case len(a.Peers) > 0 && a.Operators == "":
		return nil, errors.New("--peer: expected --operators too, the genesis file of the set")
	case a.Follower:
		return &Set{Follower: true, Genesis: a.Operators, Peers: a.Peers}, nil
	}
	host, err := a.get("host", a.Host, "Name or IP address at which other operators reach this machine [sequence alone]", optional(hostName))
	switch {
	case err != nil:
		return nil, err
	case host == "" && a.Operators != "":
		return nil, errors.New("--operators: expected --host too, at which the others reach this machine")
	case host == "":
		return nil, nil
	}
	return &Set{Host: host, Sentry: a.Sentry, Genesis: a.Operators, Peers: a.Peers}, nil
}

func parseChains(s string, found []uint64) (chains []Chain, _ error) {
	ids, err := input.ParseNumbers(strings.Join(strings.Fields(s), ","))
	if err != nil {
		return nil, err
	}
	if len(ids) == 0 {
		ids = found
	}
	if len(ids) == 0 {
		return nil, errors.New("the directory has no rollup-<chain>.json: expected such files, or IDs of chains in the Superchain Registry")
	}
	for i, id := range ids {
		if slices.Contains(ids[:i], id) {
			return nil, fmt.Errorf("chain %d is named twice", id)
		}
		chains = append(chains, Chain{ID: id})
	}
	return chains, nil
}

func byChain(flag string, values []string, chains []Chain) (map[uint64]string, error) {
	out := map[uint64]string{}
	for i, v := range values {
		key, value, _ := strings.Cut(v, "=")
		id, err := input.ParseNumber(key)
		switch {
		case err != nil || value == "":
			return nil, fmt.Errorf("--%s: value %d: expected <chain>=<value>", flag, i+1)
		case !slices.ContainsFunc(chains, func(c Chain) bool { return c.ID == id }):
			return nil, fmt.Errorf("--%s: chain %d is not one of --chains", flag, id)
		case out[id] != "":
			return nil, fmt.Errorf("--%s: chain %d is named twice", flag, id)
		}
		out[id] = value
	}
	return out, nil
}

func optional(read reader) reader {
	return func(s string) (string, error) {
		if s == "" {
			return "", nil
		}
		return read(s)
	}
}

var rpcURL = urlOf("http", "https", "ws", "wss")

// urlOf leaves the URL out of its errors, as it may have credentials.
func urlOf(schemes ...string) reader {
	return func(s string) (string, error) {
		if u, err := url.Parse(s); err != nil || u.Host == "" || !slices.Contains(schemes, u.Scheme) || !utf8.ValidString(s) {
			return "", fmt.Errorf("expected a URL that begins with %s://", strings.Join(schemes, ":// or "))
		}
		return s, nil
	}
}

// listOf reads URLs with commas between them.
func listOf(read reader) reader {
	return func(s string) (string, error) {
		urls := endpoints.Split(s)
		for _, url := range urls {
			if _, err := read(url); err != nil {
				return "", err
			}
		}
		return strings.Join(urls, ","), nil
	}
}

// existing reads a path. No shell has replaced ~ in an answer, or after "901=".
func existing(path string) (string, error) {
	if path == "" {
		return "", errors.New("missing: expected a path")
	}
	if home, err := os.UserHomeDir(); err == nil && strings.HasPrefix(path+"/", "~/") {
		path = filepath.Join(home, path[1:])
	}
	_, err := os.Stat(path)
	return path, err
}

var dnsName = regexp.MustCompile(`^\w[\w.-]*$`)

func hostName(s string) (string, error) {
	switch ip := net.ParseIP(strings.Trim(s, "[]")); {
	case ip != nil && !ip.IsUnspecified():
		return ip.String(), nil
	case ip == nil && dnsName.MatchString(s):
		return s, nil
	}
	return "", fmt.Errorf("%q: expected a name or an IP address that others can reach, without a port", s)
}
