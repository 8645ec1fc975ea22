package commands

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/overview"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// operator is an operator whose answers the test sets.
type operator struct {
	mu     sync.Mutex
	status rpc.Status
	set    *rpc.Operators // nil: it is alone
	turns  []rpc.Turn
	fate   bundlepool.Status
	sent   *sequence.Bundle
}

func (o *operator) Status(context.Context) (*rpc.Status, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	s := o.status
	return &s, nil
}
func (o *operator) LeaderSchedule(n int) []rpc.Turn { return o.turns[:min(n, len(o.turns))] }
func (o *operator) Operators() (*rpc.Operators, error) {
	if o.set == nil {
		return nil, rpc.ErrUnavailable
	}
	return o.set, nil
}
func (o *operator) Evidence() (*rpc.Evidence, error) {
	if o.set == nil {
		return nil, rpc.ErrUnavailable
	}
	return &rpc.Evidence{}, nil
}
func (o *operator) SubmitChange(*operators.SignedChange) error { return nil }

// pool is the bundle pool of the operator. It has one bundle, and fate is its status.
type pool struct{ *operator }

func (p pool) Slot() sequence.Slot                               { return slot }
func (p pool) Check(*sequence.Bundle) (*bundlepool.Entry, error) { return nil, nil }
func (p pool) Add(b *sequence.Bundle) (common.Hash, error)       { p.sent = b; return b.Hash(), nil }
func (p pool) Cancel(common.Hash, []byte) error                  { return nil }
func (p pool) Get(common.Hash) (*bundlepool.Entry, bool)         { return nil, false }
func (p pool) Status(hash common.Hash) (bundlepool.Status, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.sent == nil || p.sent.Hash() != hash {
		return bundlepool.Status{}, bundlepool.ErrUnknownBundle
	}
	s := p.fate
	s.Hash = hash
	return s, nil
}
func (p pool) Simulate(ctx context.Context, _ *sequence.Bundle) (*bundlepool.BundleResult, error) {
	r := &bundlepool.BundleResult{Slot: slot, Items: []bundlepool.ItemResult{{Chain: 901, Status: 1, GasUsed: 21000}}}
	if engine.IsTraced(ctx) {
		r.Items[0].Trace = []byte(`{"type":"CALL","to":"0x4200000000000000000000000000000000000024","value":"0x5","gasUsed":"0x9","calls":[
			{"type":"CALL","input":"0xa9059cbb","omitted":"0x2","calls":[{"type":"STATICCALL","input":"0x01020304","error":"out of gas"}]},
			{"type":"CREATE","input":"0x01020304","error":"execution reverted","output":"0xd92e233d"}]}`)
	}
	if p.fate.State == bundlepool.Failed {
		r.Items[0].Status, r.Items[0].RevertReason = 0, "no money"
		r.Failed = &bundlepool.Failure{Chain: 901, Reason: "no money"}
	}
	return r, nil
}

func (o *operator) serve(t *testing.T) string {
	t.Helper()
	api, err := rpc.NewAPI(rpc.Config{SlotSeconds: 1}, pool{o}, pool{o}, o, o, nil)
	require.NoError(t, err)
	return serveAPI(t, api)
}

// nodes serves the RPC of an op-node with chain 901.
func nodes(t *testing.T) string {
	t.Helper()
	ref := func(n uint64) eth.L2BlockRef {
		return eth.L2BlockRef{Hash: common.Hash{byte(n)}, Number: n, Time: uint64(slot) - 120 + n}
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/901" {
			http.NotFound(w, r)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(map[string]any{"jsonrpc": "2.0", "id": 1, "result": eth.SyncStatus{
			UnsafeL2: ref(119), LocalSafeL2: ref(115), SafeL2: ref(110), FinalizedL2: ref(90),
		}})
	}))
	t.Cleanup(server.Close)
	return server.URL
}

// good is an operator of a healthy set of two.
func good() *operator {
	alice, bob := common.Address{0xa}, common.Address{0xb}
	at := hexutil.Uint64(now.Add(500 * time.Millisecond).UnixMilli())
	return &operator{
		status: rpc.Status{
			Slot: hexutil.Uint64(slot) + 2, Bundles: rpc.BundleCounts{Pending: 3, Executed: 4, Ended: 5},
			Chains:    []rpc.ChainStatus{{ChainID: 901, Ready: true, Head: rpc.Block{Hash: common.Hash{119}, Number: 119, Timestamp: hexutil.Uint64(slot) + 1}, LastSlot: hexutil.Uint64(slot) + 1}},
			Agreement: &rpc.AgreementStatus{NodeID: "aa", Operator: alice, Height: 50, Running: true, Peers: 1, Connected: []string{"bb"}, LastLeader: bob},
		},
		set: &rpc.Operators{
			Height: 50, Counted: 40, TotalPower: 2, Quorum: &rpc.Quorum{Voting: 2, Power: 2}, Operators: []rpc.OperatorInfo{
				{Name: "alice", Address: alice, Power: 1, Led: 20, Voted: 40, LastVoted: 49, Votes: true},
				{Name: "bob", Address: bob, Power: 1, Led: 20, Voted: 39, LastVoted: 49, Votes: true},
			},
		},
		turns: []rpc.Turn{{Height: 51, Leader: alice, Expected: &at}, {Height: 52, Leader: bob}},
	}
}

func TestStatus(t *testing.T) {
	o := good()
	url, node := o.serve(t), nodes(t)

	// Everything is well.
	out := run(t, "status", "--rpc", url, "--node-rpc", node).ok(t)
	for _, want := range []string{"healthy", "bob, height 49", "alice, bob", "3 pending", "901    yes        119     1s   115         110         90", "alice (this)", "height 50, voting, 1 peers"} {
		require.Contains(t, out, want)
	}
	require.NotContains(t, out, "\x1b", "colours are for terminals")

	var got overview.Overview
	require.NoError(t, json.Unmarshal([]byte(run(t, "status", "--rpc", url, "--node-rpc", node, "--json").ok(t)), &got))
	require.True(t, got.Healthy)
	require.Equal(t, []overview.Problem{}, got.Problems)
	require.EqualValues(t, 110, got.Chains[0].CrossSafe.Number)
	require.EqualValues(t, 90, got.Chains[0].Finalized.Number)
	require.Equal(t, "bob", got.Last.Name)
	require.Equal(t, "alice", got.Next[0].Name)
	require.True(t, got.Next[0].At.Equal(now.Add(500*time.Millisecond)))
	require.Equal(t, []string{"bb"}, got.Agreement.Connected)
	require.True(t, got.Agreement.Operators[0].Self)
	require.True(t, got.Agreement.Operators[1].Votes)

	// Both chains and the second operator have problems.
	o.mu.Lock()
	o.status.Chains[0].Ready, o.status.Chains[0].Reason = false, "engine gone"
	o.status.Chains[0].Head.Timestamp -= 60
	o.status.Chains = append(o.status.Chains, rpc.ChainStatus{ChainID: 902, Ready: true, Head: rpc.Block{Timestamp: hexutil.Uint64(slot)}})
	o.status.Chains[0].Warnings = []string{"chain 901: no key signs its gossiped blocks"}
	o.status.Agreement.Syncing = true
	o.set.Operators[1].Shortened = true
	o.mu.Unlock()
	r := run(t, "status", "--rpc", url, "--node-rpc", node, "--max-safe-lag", "5s")
	require.Equal(t, ExitDegraded, r.code)
	require.Empty(t, r.err, "the problems are in the output")
	for _, want := range []string{
		"degraded", "chain 901 is not sequenced: engine gone", "chain 901 is 1m1s behind", "chain 902: op-node does not answer", "no key signs its gossiped blocks",
		"operator bob missed its last turns", ", syncing,", "its cross-safe head is 12s behind",
	} {
		require.Contains(t, r.out, want)
	}
	r = run(t, "status", "--rpc", url, "--json", "--node-rpc", "")
	require.Equal(t, ExitDegraded, r.code)
	require.NoError(t, json.Unmarshal([]byte(r.out), &got))
	require.False(t, got.Healthy)

	// The operator does not answer, or the flags are wrong.
	run(t, "status", "--rpc", "http://127.0.0.1:1").fails(t, ExitUnreachable, "sharedseq_")
	run(t, "status", "--interval", "0s").fails(t, ExitUsage, "--interval")
	run(t, "status", "--turns", "300").fails(t, ExitUsage, "--turns")
	run(t, "status", "now").fails(t, ExitUsage, "expected only flags")
}

// If the quorum is lost, the status says so, and names the missing operators. It does not blame the chains for
// their lag, or the operators that take part.
func TestStatusWithoutQuorum(t *testing.T) {
	o := good()
	url := o.serve(t)
	at := func(ago time.Duration) *hexutil.Uint64 {
		s := hexutil.Uint64(now.Add(-ago).Unix())
		return &s
	}
	carol, dave := common.Address{0xc}, common.Address{0xd}
	o.status.Chains[0].Head.Timestamp -= 60
	o.set.Operators[1].Missed, o.set.Operators[1].Votes, o.set.Operators[0].Votes = 2, true, true
	o.set.Operators = append(o.set.Operators, rpc.OperatorInfo{Name: "carol", Address: carol, Power: 1, LastVoted: 49}, rpc.OperatorInfo{Name: "dave", Address: dave, Power: 1})
	o.set.TotalPower = 4
	o.set.Quorum = &rpc.Quorum{Lost: true, Voting: 2, Power: 4, AgreedAt: at(time.Minute), Missing: []rpc.MissingOperator{
		{Name: "carol", Address: carol, Power: 1, Since: at(time.Minute)}, {Name: "dave", Address: dave, Power: 1, Connected: true},
	}}
	o.status.Agreement.Quorum = o.set.Quorum

	r := run(t, "status", "--rpc", url, "--node-rpc", "")
	require.Equal(t, ExitDegraded, r.code)
	problems, rest, _ := strings.Cut(r.out, "\nnot checked: ")
	require.Equal(t, `degraded
  the quorum is lost: 2 of 4 voting power is online, and more than two thirds is needed; halted since 2023-11-14 22:12:22 UTC. Start the missing operators
  operator carol is missing since 2023-11-14 22:12:22 UTC: its node is not connected here
  operator dave is missing: its node is connected but not voting`, problems)
	require.Contains(t, rest, "waiting for a quorum")
	require.Regexp(t, `bob +1 +yes`, rest)
	require.Regexp(t, `carol +1 +not since 2023-11-14 22:12:22 UTC`, rest)
	require.Contains(t, run(t, "leaders", "--rpc", url).ok(t), "nobody's turn comes: the quorum is lost")
	var set rpc.Operators
	require.NoError(t, json.Unmarshal([]byte(run(t, "operators", "list", "--rpc", url).ok(t)), &set))
	require.True(t, set.Quorum.Lost)
	require.True(t, set.Operators[1].Votes)
	require.False(t, set.Operators[2].Votes)

	// This operator is cut off from the others.
	o.mu.Lock()
	o.set.Quorum.Voting = 1
	o.mu.Unlock()
	require.Contains(t, run(t, "status", "--rpc", url, "--node-rpc", "").out, "this one may be cut off")

	// All operators vote, and still agree on nothing.
	o.mu.Lock()
	*o.set.Quorum = rpc.Quorum{Voting: 4, Power: 4, AgreedAt: at(time.Minute), Round: 7}
	o.mu.Unlock()
	out := run(t, "status", "--rpc", url, "--node-rpc", "").out
	require.Contains(t, out, "although enough operators vote: 7 rounds have failed")
	require.Contains(t, out, "chain 901 is 1m1s behind")
}

func TestStatusRemoved(t *testing.T) {
	o := good()
	o.status.Agreement.Removed = true
	o.set.Operators = o.set.Operators[1:]
	r := run(t, "status", "--rpc", o.serve(t), "--node-rpc", "")
	require.Equal(t, ExitRemoved, r.code)
	require.Contains(t, r.out, "this operator was removed from the set")
	require.Contains(t, r.out, "height 50, observing")
}

func TestStatusFailsafe(t *testing.T) {
	o := good()
	o.status.Failsafe = true
	r := run(t, "status", "--rpc", o.serve(t), "--node-rpc", "")
	require.Equal(t, ExitDegraded, r.code)
	require.Contains(t, r.out, "the failsafe is on")
}

// A problem that stops all chains comes before its effects.
func TestStatusTroubles(t *testing.T) {
	o := good()
	since := hexutil.Uint64(now.Add(-time.Minute).Unix())
	o.status.Chains[0].Head.Timestamp -= 60
	o.status.Troubles = []rpc.Trouble{
		{Kind: "disk", What: "ledger", Reason: "no space left on device", Since: since, Times: 28}, {Kind: "l1", What: "l1.example", Since: since, Times: 2},
	}
	url := o.serve(t)
	r := run(t, "status", "--rpc", url, "--node-rpc", "")
	require.Equal(t, ExitDegraded, r.code)
	require.Contains(t, r.out, `degraded
  this operator cannot write to its disk (ledger) since 2023-11-14 22:12:22 UTC: no space left on device
  L1 at l1.example does not answer since 2023-11-14 22:12:22 UTC: deposits and safe heads wait
  chain 901 is 1m1s behind
`)
	var told struct{ Troubles []overview.Trouble }
	require.NoError(t, json.Unmarshal([]byte(run(t, "status", "--rpc", url, "--node-rpc", "", "--json").out), &told))
	require.Len(t, told.Troubles, 2)
	require.EqualValues(t, 28, told.Troubles[0].Times)
}

// An operator that is alone has no agreement.
func TestStatusAlone(t *testing.T) {
	o := good()
	o.status.Agreement, o.set = nil, nil
	o.status.Ordering = &client.Ordering{Order: "fcfs", BundleOrder: "auction", BundleShare: 30}
	url := o.serve(t)
	out := run(t, "status", "--rpc", url, "--node-rpc", "").ok(t)
	require.Contains(t, out, "healthy")
	require.NotContains(t, out, "OPERATOR")
	require.Contains(t, out, "transactions by fcfs, bundles by auction and first in 30% of a block (this operator's flags)")
	require.Contains(t, run(t, "leaders", "--rpc", url).ok(t), "alone")
}

// lines collects the output of a command, and interrupts it when there is enough.
type lines struct {
	text   strings.Builder
	enough func(string) bool
	end    context.CancelFunc
}

func (l *lines) Write(p []byte) (int, error) {
	n, err := l.text.Write(p)
	if l.enough(l.text.String()) {
		l.end()
	}
	return n, err
}

func watching(t *testing.T, enough func(string) bool, fancy bool, args ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), pace.Hung())
	defer cancel()
	out := &lines{enough: enough, end: cancel}
	env := Env{In: strings.NewReader(""), Out: out, Err: out, Getenv: func(string) string { return "" }, Now: func() time.Time { return now }}
	if !fancy {
		require.Zero(t, Run(ctx, append([]string{"op-shared-sequencer", "status", "--watch", "--interval", "1ms"}, args...), env))
		return out.text.String()
	}
	a := newApp(env)
	a.terminal.Fancy = true
	require.NoError(t, a.commandLine().RunContext(ctx, append([]string{"op-shared-sequencer", "status", "--watch", "--interval", "1ms"}, args...)))
	return out.text.String()
}

func TestWatch(t *testing.T) {
	o := good()
	url := o.serve(t)
	// There is a line for each change. The slot changes after each line.
	step := func(text string) bool {
		o.mu.Lock()
		defer o.mu.Unlock()
		n := strings.Count(text, "\n")
		o.status.Slot = hexutil.Uint64(slot) + hexutil.Uint64(n)
		return n == 3
	}
	out := watching(t, step, false, "--rpc", url, "--node-rpc", "")
	require.Equal(t, 3, strings.Count(out, "healthy slot="), out)
	require.Contains(t, out, "last=bob next=alice 901=119/-/-/- bundles=3")
	require.NotContains(t, out, "\x1b")

	out = watching(t, step, false, "--rpc", url, "--node-rpc", "", "--json")
	for _, line := range strings.Split(strings.TrimSpace(out), "\n") {
		require.NoError(t, json.Unmarshal([]byte(line), new(overview.Overview)))
	}
	// A terminal is redrawn.
	out = watching(t, func(text string) bool { return strings.Count(text, "\x1b[H") == 2 }, true, "--rpc", url, "--node-rpc", "")
	require.Contains(t, out, "\x1b[2J")
	require.Contains(t, out, "\x1b[32mhealthy")
	// It goes on if the operator does not answer.
	out = watching(t, func(text string) bool { return strings.Contains(text, "\n") }, false, "--rpc", "http://127.0.0.1:1")
	require.Contains(t, out, "no answer")
}

func TestLeaders(t *testing.T) {
	url := good().serve(t)
	out := run(t, "leaders", "--rpc", url).ok(t)
	require.Contains(t, out, "51         alice")
	require.Contains(t, out, "(in 500ms)")
	require.Contains(t, out, "behind")
	var turns []overview.Turn
	require.NoError(t, json.Unmarshal([]byte(run(t, "leaders", "--rpc", url, "--json", "--count", `"0x1"`).ok(t)), &turns))
	require.Len(t, turns, 1)
	require.Equal(t, "alice", turns[0].Name)
}

const aBundle = `{"items":[{"chainId":"0x385","tx":"0x02"}],"maxSlots":"0x5"}`

// become sets the bundle's status.
func (o *operator) become(fate bundlepool.Status) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.fate = fate
}

func TestBundle(t *testing.T) {
	o := good()
	url, file := o.serve(t), write(t, aBundle)
	var sent rpc.SendResult
	require.NoError(t, json.Unmarshal([]byte(run(t, "bundle", "send", "--rpc", url, "--json", file).ok(t)), &sent))
	require.EqualValues(t, slot+4, sent.ExpirySlot)
	hash := sent.BundleHash.Hex()

	t.Run("the same bundle in other forms", func(t *testing.T) {
		require.Contains(t, runWith(t, aBundle, "bundle", "send", "--rpc", url).ok(t), hash)
		decimal := strings.ReplaceAll(aBundle, `"0x385"`, "901")
		require.NotEqual(t, aBundle, decimal)
		require.Contains(t, run(t, "bundle", "send", "--rpc", url, write(t, "\ufeff"+decimal)).ok(t), hash)
	})

	for state, code := range map[bundlepool.State]int{
		bundlepool.Executed: ExitOK, bundlepool.Safe: ExitOK, bundlepool.Failed: ExitFailed, bundlepool.Expired: ExitExpired, bundlepool.Undone: ExitUndone,
		bundlepool.Cancelled: ExitCancelled, bundlepool.Replaced: ExitCancelled,
	} {
		t.Run("the bundle is "+string(state), func(t *testing.T) {
			fate := bundlepool.Status{State: state, Latest: true}
			if code != ExitOK {
				fate.Failure = &bundlepool.Failure{Item: 0, Chain: 901, Reason: "that is why"}
			}
			o.become(fate)
			r := runWith(t, aBundle, "bundle", "send", "--rpc", url, "--wait", "-")
			require.Equal(t, code, r.code, "%s%s", r.out, r.err)
			require.Contains(t, r.out, string(state))
			if code != ExitOK {
				require.Contains(t, r.out, "chain 901: that is why")
			}
			r = run(t, "bundle", "status", "--rpc", url, "--json", hash)
			require.Equal(t, code, r.code)
			var st rpc.BundleStatus
			require.NoError(t, json.Unmarshal([]byte(r.out), &st))
			require.Equal(t, state, st.State)
		})
	}

	t.Run("the wait ends before the bundle", func(t *testing.T) {
		o.become(bundlepool.Status{State: bundlepool.Pending})
		require.Equal(t, ExitPending, run(t, "bundle", "status", "--rpc", url, hash).code)
		r := run(t, "bundle", "send", "--rpc", url, "--wait", "--wait-timeout", "50ms", file)
		require.Equal(t, ExitPending, r.code)
		require.Contains(t, r.err, "bundle status "+hash)

		o.become(bundlepool.Status{State: bundlepool.Executed}) // this operator's op-geth does not have the block yet
		require.Contains(t, run(t, "bundle", "send", "--rpc", url, "--wait", "--wait-timeout", "50ms", file).ok(t), "executed")
	})

	t.Run("a simulation", func(t *testing.T) {
		require.Contains(t, run(t, "bundle", "simulate", "--rpc", url, file).ok(t), "would be executed")
		o.become(bundlepool.Status{State: bundlepool.Failed})
		r := run(t, "bundle", "simulate", "--rpc", url, file)
		require.Equal(t, ExitFailed, r.code)
		require.Contains(t, r.out, "reverted: no money")
		require.NotContains(t, r.out, "CALL")
		require.Contains(t, run(t, "bundle", "simulate", "--trace", "--rpc", url, file).out, strings.ReplaceAll(`
  └─ CALL SuperchainETHBridge  5 wei  gas 9
     ├─ CALL zero transfer
     │  ├─ STATICCALL zero 0x01020304  out of gas
     │  └─ 2 more calls
     └─ CREATE zero  reverted: ZeroAddress()
`, "zero", common.Address{}.Hex()))
	})

	t.Run("a failure has its items", func(t *testing.T) {
		o.become(bundlepool.Status{State: bundlepool.Failed, Failure: &bundlepool.Failure{Ran: []bundlepool.ItemResult{{Chain: 901, GasUsed: 7, RevertReason: "out of gas"}}}})
		require.Regexp(t, `rolled back:\n  item 0  chain 901 .* gas 7  reverted: out of gas\n`, run(t, "bundle", "status", "--rpc", url, hash).out)
	})

	t.Run("mistakes", func(t *testing.T) {
		run(t, "bundle", "send", "--rpc", url, write(t, "\xff\xfe{\x00}\x00")).fails(t, ExitUsage, "UTF-16")
		run(t, "bundle", "status", "--rpc", url, common.Hash{1}.Hex()).fails(t, ExitFailed, "bundle")
		run(t, "bundle", "status", "0x1").fails(t, ExitUsage, "expected its hash")
		run(t, "bundle", "send", "/nope").fails(t, ExitUsage, "no such file")
		run(t, "bundle", "send", file, file).fails(t, ExitUsage, "expected one file")
		run(t, "bundle", "send", "--safe", file).fails(t, ExitUsage, "only with --wait")
		run(t, "bundle", "send", write(t, `{"items":[],"maxSlot":"0x1"}`)).fails(t, ExitUsage, `unknown field "maxSlot"`)
		run(t, "bundle", "send", "--rpc", "http://127.0.0.1:1", file).fails(t, ExitUnreachable, "sharedseq_sendBundle")
	})
}
