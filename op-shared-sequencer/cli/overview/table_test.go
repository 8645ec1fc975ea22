package overview

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/findings"
)

const now = 1_800_000_000

// node is a healthy operator of a set of two, as its two RPCs show it.
type node struct {
	status   client.Status
	set      client.Operators
	whole    client.Status // as the rollup RPC has it
	evidence client.Evidence
	rules    client.Protocol
	sync     SyncStatus
	noNode   bool             // status is run without --node-rpc
	refuses  map[string]error // by method
}

func healthyNode() *node {
	head, alice, bob := Block{Number: 1000, Timestamp: now}, common.Address{1}, common.Address{2}
	return &node{
		status: client.Status{
			Chains:      []client.ChainStatus{{ChainID: 10, Ready: true, Head: client.Block{Number: 1000, Timestamp: now}}},
			Agreement:   &client.AgreementStatus{Operator: alice, Running: true},
			FaultProofs: &client.FaultProofs{Checked: true, Strict: true},
		},
		set: client.Operators{
			Height: 100, Counted: 100, TotalPower: 2, Quorum: &client.Quorum{Voting: 2, Power: 2},
			Operators: []client.OperatorInfo{{Name: "alice", Address: alice, Power: 1, LastVoted: 100}, {Name: "bob", Address: bob, Power: 1, LastVoted: 100}},
		},
		rules: client.Protocol{
			Version: 4, Program: "v1", Operators: []client.OperatorProgram{{Name: "bob", Newest: 4}},
			Engines: []client.EngineProgram{{ChainID: 10, Program: "op-geth v1", Newest: 4}},
		},
		sync:    SyncStatus{LocalSafeL2: head, SafeL2: head, FinalizedL2: head},
		refuses: map[string]error{},
	}
}

func (n *node) Status(context.Context) (*client.Status, error) { return &n.status, n.refuses["status"] }
func (n *node) LeaderSchedule(context.Context, uint64) ([]client.Turn, error) {
	return nil, n.refuses["leaderSchedule"]
}
func (n *node) Operators(context.Context) (*client.Operators, error) {
	return &n.set, n.refuses["operators"]
}
func (n *node) Evidence(context.Context) (*client.Evidence, error) {
	return &n.evidence, n.refuses["evidence"]
}
func (n *node) Protocol(context.Context) (*client.Protocol, error) {
	return &n.rules, n.refuses["protocol"]
}
func (n *node) Registry(context.Context) (*client.Registry, error) {
	return new(client.Registry), n.refuses["registry"]
}
func (n *node) SyncStatus(context.Context, uint64) (*SyncStatus, error) {
	return &n.sync, n.refuses["syncStatus"]
}

func (n *node) take(t *testing.T) (*Overview, error) {
	taker := Taker{Sequencer: n, Node: n, Limits: Limits{Lag: 10 * time.Second, SafeLag: time.Minute}, Now: func() time.Time { return time.Unix(now, 0) }}
	if n.noNode {
		taker.Node = nil
	}
	return taker.Take(t.Context())
}

func (n *node) shows(t *testing.T) (lines []string, healthy bool) {
	o, err := n.take(t)
	require.NoError(t, err)
	var out strings.Builder
	require.NoError(t, o.Write(&out, Style{}))
	return strings.Split(out.String(), "\n"), o.Healthy
}

var (
	errBusy    = &client.Error{Code: -32005, Message: "busy"}
	errTooOld  = &client.Error{Code: -32601, Message: "no such method"}
	longAgo    = Block{Number: 1, Timestamp: now - 3600}
	withoutBob = []client.MissingOperator{{Name: "bob", Address: common.Address{2}, Power: 1}}
)

// degrading and noting have each check of status, by a part of its line, with a change that makes it fail.
var degrading = map[string]func(*node){
	"cannot write to its disk": func(n *node) { n.status.Troubles = []client.Trouble{{Kind: "disk"}} },
	"it has expired": func(n *node) {
		n.status.Troubles = []client.Trouble{{Kind: "certificate", What: "expired", Reason: "it has expired"}}
	},
	"the failsafe is on":                    func(n *node) { n.status.Failsafe = true },
	"1 proofs of double-signing":            func(n *node) { n.evidence.Votes = slices.Grow(n.evidence.Votes, 1)[:1] },
	"no chain is sequenced":                 func(n *node) { n.status.Chains = nil },
	"chain 10 is not sequenced: it is away": func(n *node) { n.status.Chains[0].Ready, n.status.Chains[0].Reason = false, "it is away" },
	"another gossip key":                    func(n *node) { n.status.Chains[0].Warnings = []string{"another gossip key"} },
	"chain 10 is 11s behind":                func(n *node) { n.status.Chains[0].Head.Timestamp -= 11 },
	"chain 10: op-node does not answer":     func(n *node) { n.refuses["syncStatus"] = errBusy },
	"check its batcher":                     func(n *node) { n.sync.SafeL2, n.sync.LocalSafeL2 = longAgo, longAgo },
	"check the other chains":                func(n *node) { n.sync.SafeL2 = longAgo },
	"this operator was removed":             func(n *node) { n.status.Agreement.Removed = true },
	"consensus is not running":              func(n *node) { n.status.Agreement.Running = false },
	"this operator is syncing":              func(n *node) { n.status.Agreement.Syncing = true },
	"the quorum is lost":                    func(n *node) { n.set.Quorum.Lost = true },
	"operator bob is missing":               func(n *node) { n.set.Quorum.Missing = withoutBob },
	"operator bob missed its last turns":    func(n *node) { n.set.Operators[1].Shortened = true },
	"consensus has stalled":                 func(n *node) { n.set.Quorum.AgreedAt = new(hexutil.Uint64(now - 11)) },
	"does not tell who votes":               func(n *node) { n.set.Quorum = nil },
	"operator bob has refunds=on": func(n *node) {
		n.rules.Operators[0].Differences = []client.Difference{{Setting: "refunds", Value: "on"}}
	},
	"too old for protocol version 4":          func(n *node) { n.rules.Engines[0].Newest = 3 },
	"rejects valid proposals":                 func(n *node) { n.rules.Operators[0].Newest = 3 },
	"not known yet whether fault proofs work": func(n *node) { n.status.FaultProofs.Checked = false },
	"a gap in the safe heads":                 func(n *node) { n.confides("a gap in the safe heads") },
	"a gap at an older node that is not strict": func(n *node) {
		n.status.FaultProofs = &client.FaultProofs{Checked: true, Findings: []client.ProofFinding{{Text: "a gap at an older node that is not strict"}}}
	},
	"not known whether fault proofs work: busy":           func(n *node) { n.confides("").refuses["wholeStatus"] = errBusy },
	"not ready for the users of chain 10: it is stopping": func(n *node) { n.status.Chains[0].Unready = "it is stopping" },
	"not ready for the users of chain 10: it has left":    func(n *node) { n.set.Chains, n.status.Chains[0].Unready = []hexutil.Uint64{11}, "it has left" },
}

const onlyForOperators = "what only the operator is told"

// confides has the node keep a finding from the public RPC.
func (n *node) confides(finding string) *node {
	n.whole = n.status
	n.whole.FaultProofs = &client.FaultProofs{Checked: true, Findings: []client.ProofFinding{{Text: finding}}}
	n.status.FaultProofs.Partial, n.status.Unchecked = true, []string{onlyForOperators}
	return n
}

func (n *node) wholeStatus(context.Context) (*client.Status, error) {
	return &n.whole, n.refuses["wholeStatus"]
}

var noting = map[string]func(*node){
	"warning  it expires": func(n *node) { n.status.Troubles = []client.Trouble{{Kind: "certificate", Reason: "it expires"}} },
	"not checked: fault proofs, which this op-node does not check": func(n *node) { n.status.FaultProofs = nil },
	"not in the set": func(n *node) {
		n.set.Chains, n.status.Chains = []hexutil.Uint64{10}, append(n.status.Chains, client.ChainStatus{ChainID: 11, Unready: "it has left"})
	},
	"note     chain 10: time limits its blocks":     func(n *node) { n.status.Chains[0].Notes = []string{"chain 10: time limits its blocks"} },
	"not checked: the safe heads: give --node-rpc":  func(n *node) { n.noNode = true },
	"not checked: the safe heads of chain 10":       func(n *node) { n.sync = SyncStatus{} },
	"not checked: the operator registry":            func(n *node) { n.refuses["registry"] = errBusy },
	"not checked: settings and releases":            func(n *node) { n.refuses["protocol"] = errTooOld },
	"not checked: whether the op-geth of chain 10":  func(n *node) { n.rules.Engines[0].Program = "op-geth" },
	"not checked: what the node could not read":     func(n *node) { n.status.Unchecked = []string{"what the node could not read"} },
	"is op-geth v0.1.4, and its op-node is v1":      func(n *node) { n.rules.Engines[0].Program = "op-geth v0.1.4" },
	"is op-geth v1+1a2b3c4d, and its op-node is v1": func(n *node) { n.rules.Engines[0].Program = "op-geth v1+1a2b3c4d" },
}

func TestEveryCheckOfStatusCanFail(t *testing.T) {
	good, healthy := healthyNode().shows(t)
	require.True(t, healthy, good)
	require.NotContains(t, strings.Join(good, "\n"), "not checked")

	var said []string
	for staysHealthy, table := range map[bool]map[string]func(*node){false: degrading, true: noting} {
		for want, change := range table {
			has := func(line string) bool { return strings.Contains(line, want) }
			require.False(t, slices.ContainsFunc(good, has), want)
			n := healthyNode()
			change(n)
			lines, healthy := n.shows(t)
			require.Equal(t, staysHealthy, healthy, want)
			i := slices.IndexFunc(lines, has)
			require.NotEqual(t, -1, i, "%q is not in %q", want, lines)
			said = append(said, lines[i])
		}
	}
	findings.RequireAll(t, said, ".", "unchecked")
	findings.RequireAll(t, said, "../../../internal/sequencing/health", "problem")
}

func TestStatusIsNotSilentAboutARefusedRequest(t *testing.T) {
	for _, method := range []string{"status", "leaderSchedule", "operators", "evidence", "protocol", "registry", "syncStatus"} {
		for _, refusal := range []error{errBusy, errors.New("connection reset")} {
			n := healthyNode()
			n.refuses[method] = refusal
			o, err := n.take(t)
			require.True(t, err != nil || !o.Healthy || len(o.Unchecked) > 0, "%s: %s", method, refusal)
		}
	}
}
