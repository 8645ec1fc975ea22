package readiness

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-node/node/safedb"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/proofs/games"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/findings"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
)

var (
	errBusy     = &client.Error{Code: -32000, Message: "try again later"}
	errNoMethod = &client.Error{Code: -32601, Message: "no such method"}
	errPruned   = &client.Error{Code: -32602, Message: "distance to target block exceeds maximum proof window"}
)

// answers is a client. It has for each method an error or a result.
type answers map[string]any

func keepingProofs(chain uint64) answers {
	all := answers{"eth_chainId": fmt.Sprintf(`"%#x"`, chain), "eth_blockNumber": `"0x400"`, "eth_getProof": `{"accountProof":["0x01"]}`}
	for _, method := range konaMethods {
		all[method] = &client.Error{Code: -32602, Message: "Invalid params"}
	}
	return all
}

func (a answers) Call(_ context.Context, result any, method string, _ ...any) error {
	answer := a[method]
	if err, ok := answer.(error); ok {
		return err
	}
	return json.Unmarshal([]byte(answer.(string)), result)
}

// client is that of the first chain.
func (w *world) client(role Role) answers { return w.Named[role][1].(answers) }

// lines are those of both checks. A finding begins with its kind.
func (w *world) lines(t *testing.T) (lines []string) {
	first := w.Check(t.Context())
	for _, r := range []*Report{first, w.CheckClients(t.Context(), first.Factories, w.own, pace.Hung())} {
		for _, f := range r.Findings {
			lines = append(lines, fmt.Sprint(f.Kind, ": ", f.Text))
		}
		for _, text := range r.Unchecked {
			lines = append(lines, "not checked: "+text)
		}
		for _, text := range r.Verified {
			lines = append(lines, "ok: "+text)
		}
	}
	return lines
}

const (
	reliable    = "ok: chain 1: a challenger can rely"
	provesFunds = "ok: chain 1: .* to prove withdrawals"
	servesHost  = "ok: chain 1: .* to serve kona-host"
)

// table has every check, by the beginning of its line, with a change that makes it fail, and the line that must not be said then.
var table = map[string]struct {
	change    func(*world)
	withdraws string
}{
	"history: chain 1: .* blocks 100 to 100":          {func(w *world) { w.gaps = safedb.Gaps{{To: 100}} }, reliable},
	"anchor: chain 1: .* this node has 0x08":          {func(w *world) { w.root[0]++ }, reliable},
	"anchor: chains 1, 2: .* cover the chains":        {func(w *world) { w.use(a, b) }, "ok: .* can rely"},
	"contracts: chains 1, 2, 3: they are in":          {func(w *world) { w.inOneSet() }, reliable},
	"sets: it has had others":                         {func(w *world) { w.Supernodes[0].Mixed = errors.New("it has had others") }, reliable},
	"unknown: chain 1: .* on L1: try again":           {func(w *world) { w.l1Err = errBusy }, "ok: "},
	"unknown: chain 1: .* proofs work: try again":     {func(w *world) { w.gapsErr = errBusy }, reliable},
	"unknown: chain 1: .* skips every game":           {func(w *world) { w.rootErr = errBusy }, reliable},
	"not checked: chain 1: .* gives the anchor":       {func(w *world) { w.rootErr = ErrWillDerive }, reliable},
	"not checked: chain 1: .* has no anchor yet":      {func(w *world) { w.set(a, "getAnchorRoot()", "bytes32,uint64", games.Placeholder, uint64(0)) }, reliable},
	"not checked: chain 1: its fault proofs and with": {func(w *world) { w.NoChallenger, w.answers = true, nil }, "ok: "},
	"not checked: chain 1: whether the anchor":        {func(w *world) { w.withoutChallenger().rootErr = errPruned }, reliable},
	"anchor: chain 1: .* a false root has won":        {func(w *world) { w.withoutChallenger().root[0]++ }, reliable},
	"not checked: chain 1: whether the prestate":      {change: func(w *world) { w.set(a, "respectedGameType()", "uint32", uint32(9)) }},
	"not checked: chain 1: what games of type 77":     {func(w *world) { w.set(a, "respectedGameType()", "uint32", uint32(77)) }, reliable},
	"not checked: chain 1: the versions":              {change: func(w *world) { w.set(opcm, "version()", "bool", true) }},
	`not checked: chain 1: .* OPCM 9.0.3 \(tested`:    {change: func(w *world) { w.set(opcm, "version()", "string", "9.0.3") }},
	"not checked: chain 1: .* OptimismPortal 6.0.0":   {change: func(w *world) { w.set(a, "version()", "string", "6.0.0") }},

	"not checked: chains 1, 2, 3: whether any client can prove": {func(w *world) { w.Named[Withdrawals] = nil }, provesFunds},
	"not checked: chain 1: whether any client can serve kona-host: .* own client can, back to block 100": {func(w *world) {
		w.set(a, "respectedGameType()", "uint32", uint32(9))
		w.Named[Kona], w.own = nil, map[uint64]Client{1: keepingProofs(1)}
	}, servesHost},
	"clients: chain 1: .* a client of chain 2":         {func(w *world) { w.Named[Kona][1] = keepingProofs(2) }, servesHost},
	"clients: chain 1: .* lacks debug_executePayload,": {func(w *world) { w.client(Kona)["debug_executePayload"] = errNoMethod }, servesHost},
	"clients: chain 1: .* no proof of block 100 .no state found": {func(w *world) {
		w.client(Withdrawals)["eth_getProof"] = &client.Error{Code: -32603, Message: "no state found for block number 100"}
	}, provesFunds},
	"clients: chain 1: .* no proof of block 100 .pruned history": {func(w *world) {
		w.client(Withdrawals)["eth_getProof"] = &client.Error{Code: 4444, Message: "pruned history unavailable: requested 100, earliest available 900"}
	}, provesFunds},
	"clients: chain 1: .* no proof of block 100":   {func(w *world) { w.client(Withdrawals)["eth_getProof"] = errPruned }, provesFunds},
	"clients: chain 1: .*no such method":           {func(w *world) { w.client(Withdrawals)["eth_getProof"] = errNoMethod }, provesFunds},
	"clients: chain 1: .* is empty":                {func(w *world) { w.client(Withdrawals)["eth_getProof"] = "{}" }, provesFunds},
	"clients: chain 1: .* not synced to block 100": {func(w *world) { w.client(Withdrawals)["eth_blockNumber"] = `"0x63"` }, provesFunds},
	"not checked: chain 1: .* too young":           {func(w *world) { w.client(Withdrawals)["eth_blockNumber"] = `"0x64"` }, provesFunds},
	"clients: chain 1: .* kona-host, .* no proof of block 50": {func(w *world) { // open games began before the anchor
		w.set(a, "anchorGame()", "address", game)
		w.set(game, "startingProposal()", "bytes32,uint64", common.Hash{6}, uint64(1100))
		w.client(Kona)["eth_getProof"] = errPruned
	}, servesHost},
}

// permissionedWorld has nothing that cannot be checked.
func permissionedWorld() *world {
	w := newWorld()
	for _, at := range []common.Address{a, b, c} {
		w.set(at, "respectedGameType()", "uint32", uint32(5))
	}
	return w
}

func find(lines []string, beginning string) int {
	return slices.IndexFunc(lines, regexp.MustCompile("^"+beginning).MatchString)
}

func TestEveryCheckCanFail(t *testing.T) {
	good := permissionedWorld().lines(t)
	require.Equal(t, -1, find(good, "[^o]"), good)
	var said []string
	for want, row := range table {
		w := permissionedWorld()
		row.change(w)
		lines := w.lines(t)
		i := find(lines, want)
		require.NotEqual(t, -1, i, "%s is not in\n%s", want, strings.Join(lines, "\n"))
		said = append(said, lines[i])
		if row.withdraws != "" {
			require.NotEqual(t, -1, find(good, row.withdraws), want)
			require.Equal(t, -1, find(lines, row.withdraws), want)
		}
		if strings.HasPrefix(want, "not checked") {
			require.Equal(t, -1, find(lines, "(history|anchor|contracts|sets|clients|unknown):"), want)
		}
	}
	findings.RequireAll(t, said, ".", "add", "unchecked")
}

func TestPermissionedGamesNeedNoKonaHost(t *testing.T) {
	w := permissionedWorld()
	w.Named[Kona] = nil
	require.Equal(t, -1, find(w.lines(t), ".*kona-host"))
}

func TestARefusedRequestIsNeitherYesNorNo(t *testing.T) {
	for _, role := range Roles {
		for method := range keepingProofs(1) {
			if role == Withdrawals && slices.Contains(konaMethods, method) {
				continue
			}
			w := permissionedWorld()
			w.client(role)[method] = errBusy
			lines := w.lines(t)
			require.NotEqual(t, -1, find(lines, "not checked: chain 1: .* can "+role.task+" .*try again"), method)
			require.Equal(t, -1, find(lines, "(clients: |ok: chain 1: .*"+role.task+")"), method)
		}
	}
	for refused := 1; ; refused++ {
		w, calls := permissionedWorld(), 0
		w.refuses = func() bool {
			calls++
			return calls == refused
		}
		lines := w.lines(t)
		if calls < refused {
			return
		}
		require.NotEqual(t, -1, find(lines, "(unknown|not checked): .*try again"), "call %d of L1", refused)
	}
}
