package readiness

import (
	"context"
	"errors"
	"math/big"
	"strings"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/state"
	"github.com/ethereum/go-ethereum/core/tracing"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/core/vm/program"
	"github.com/ethereum/go-ethereum/core/vm/runtime"
	"github.com/lmittmann/w3"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/interop/depset"
	"github.com/ethereum-optimism/optimism/op-node/node/safedb"
	"github.com/ethereum-optimism/optimism/op-node/rollup"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/proofs/games"
)

// Each chain has one address for all its contracts, so Untested reads it once, as the portal.
var (
	a, b, c, opcm, game = common.Address{1}, common.Address{2}, common.Address{3}, common.Address{8}, common.Address{9}
	anchor              = common.Hash{7}
)

// world is an L1 and a node with three chains. The anchors are at block 100.
type world struct {
	Checker
	answers map[string][]byte // by address and input, or by address and selector
	l1Err   error
	refuses func() bool // says whether L1 refuses the next call
	own     map[uint64]Client
	gapsErr error
	gaps    safedb.Gaps // of the first chain
	root    common.Hash
	rootErr error
	refusal string // the error with which opcm.migrate reverts
	simErr  error
}

func newWorld() *world {
	w := &world{answers: map[string][]byte{}, root: anchor}
	w.L1, w.Simulator, w.Node, w.ShownAtOnce = w, w, w, true
	w.set(opcm, "version()", "string", "11.0.0")
	w.Named = map[Role]map[uint64]Client{Withdrawals: {}, Kona: {}}
	for id := range uint64(3) {
		w.Named[Withdrawals][id+1], w.Named[Kona][id+1] = keepingProofs(id+1), keepingProofs(id+1)
	}
	w.Supernodes = []Supernode{{Chains: []uint64{1, 2, 3}}}
	for _, at := range []common.Address{a, b, c} {
		w.Chains = append(w.Chains, Hosted{Rollup: &rollup.Config{
			L2ChainID: big.NewInt(int64(at[0])), DepositContractAddress: at, L1SystemConfigAddress: at, BlockTime: 2, Genesis: rollup.Genesis{L2Time: 1000},
		}})
		w.use(at, at)
		for _, getter := range []string{"proxyAdminOwner()", "superchainConfig()", "lastUsedOPCM()"} {
			w.set(at, getter, "address", opcm)
		}
		w.set(at, "version()", "string", "7.9.1")
		w.set(at, "respectedGameType()", "uint32", uint32(9))
		w.set(at, "getAnchorRoot()", "bytes32,uint64", anchor, uint64(1200))
		w.set(at, "anchorGame()", "address", common.Address{})
		w.set(at, "gameImpls(uint32)", "address", common.Address{})
	}
	return w
}

func (w *world) set(at common.Address, signature, returns string, values ...any) {
	f := w3.MustNewFunc(signature, returns)
	w.answers[string(at[:])+string(f.Selector[:])], _ = f.Returns.Pack(values...)
}

func (w *world) use(contracts common.Address, chains ...common.Address) {
	for _, at := range chains {
		for _, getter := range []string{"disputeGameFactory()", "anchorStateRegistry()", "ethLockbox()"} {
			w.set(at, getter, "address", contracts)
		}
	}
}

func (w *world) inOneSet() *world {
	set, _ := depset.NewStaticConfigDependencySet(map[eth.ChainID]*depset.StaticConfigDependency{{1}: {}, {2}: {}, {3}: {}})
	for i := range w.Chains {
		w.Chains[i].Set = set
	}
	return w
}

// withoutChallenger also has a game make the anchors, so that they have known parts.
func (w *world) withoutChallenger() *world {
	w.NoChallenger = true
	for _, at := range []common.Address{a, b, c} {
		w.set(at, "anchorGame()", "address", game)
	}
	w.set(game, "l2SequenceNumber()", "uint64", uint64(1200))
	w.set(game, "rootClaimByChainId(uint256)", "bytes32", anchor)
	return w
}

func (w *world) CallContract(_ context.Context, call ethereum.CallMsg, _ *big.Int) ([]byte, error) {
	if w.refuses != nil && w.refuses() {
		return nil, errBusy
	}
	if answer, ok := w.answers[string(call.To[:])+string(call.Data)]; ok {
		return answer, w.l1Err
	}
	return w.answers[string(call.To[:])+string(call.Data[:4])], w.l1Err
}

// Call simulates the owner's call. Package games tests that with the real contracts.
func (w *world) Call(_ context.Context, result any, _ string, args ...any) error {
	db, err := state.New(types.EmptyRootHash, state.NewDatabaseForTesting())
	if err != nil {
		return err
	}
	if w.refusal != "" {
		db.SetCode(opcm, program.New().Mstore(w3.MustNewFunc(w.refusal, "").Selector[:], 0).Push(4).Op(vm.PUSH0, vm.REVERT).Bytes(), tracing.CodeChangeUnspecified)
	}
	for _, owner := range args[2].(map[common.Address]any) {
		*result.(*hexutil.Bytes), _, err = runtime.Execute(owner.(map[string]any)["code"].(hexutil.Bytes), nil, &runtime.Config{State: db})
	}
	return errors.Join(err, w.simErr)
}

func (w *world) Gaps(_ context.Context, chain uint64) (safedb.Gaps, error) {
	if chain != 1 {
		return nil, nil
	}
	return w.gaps, w.gapsErr
}

func (w *world) Root(context.Context, *games.Factory, string) (common.Hash, error) {
	return w.root, w.rootErr
}

func TestFindings(t *testing.T) {
	const advice = "fault-proofs migration"
	for name, tt := range map[string]struct {
		change func(*world)
		kind   Kind
		text   string
	}{
		"own contracts, no dependency set": {change: func(*world) {}},
		"shared contracts":                 {change: func(w *world) { w.inOneSet().use(a, b, c) }},
		"history from the anchor on":       {change: func(w *world) { w.gaps = safedb.Gaps{{To: 99}} }},
		"history without the anchor":       {func(w *world) { w.gaps = safedb.Gaps{{To: 100}} }, History, "blocks 100 to 100"},
		"a later gap":                      {func(w *world) { w.gaps = safedb.Gaps{{From: 150, To: 160}} }, History, "read-safe-heads --from 1="},
		"open games on an earlier anchor": {func(w *world) {
			w.gaps = safedb.Gaps{{To: 99}}
			w.set(a, "anchorGame()", "address", game)
			w.set(game, "startingProposal()", "bytes32,uint64", anchor, uint64(1100))
		}, History, "blocks 50 to 99"},
		"an anchor that is an output root": {change: func(w *world) {
			w.gaps = safedb.Gaps{{To: 1199}}
			w.set(a, "respectedGameType()", "uint32", uint32(8))
		}},
		"no anchor yet": {change: func(w *world) {
			w.gaps = safedb.Gaps{{To: 500}}
			w.set(a, "getAnchorRoot()", "bytes32,uint64", games.Placeholder, uint64(0))
		}},
		"no challenger":                       {change: func(w *world) { w.withoutChallenger().gaps = safedb.Gaps{{To: 500}} }},
		"nor the factory's other chains":      {change: func(w *world) { w.withoutChallenger().use(a, b) }},
		"but L1 must answer":                  {func(w *world) { w.withoutChallenger().l1Err = errBusy }, Unknown, "on L1: try again"},
		"and its blocks must be the anchor's": {func(w *world) { w.withoutChallenger().root[0]++ }, Anchor, "for block 100, and this node has 0x08"},
		"also an output root's": {func(w *world) {
			w.withoutChallenger().set(a, "respectedGameType()", "uint32", uint32(8))
			w.root[0]++
		}, Anchor, "for block 1200, and this node has 0x08"},
		"another root":              {func(w *world) { w.root[0]++ }, Anchor, "this node has 0x08"},
		"no root":                   {func(w *world) { w.rootErr = errors.New("pruned") }, Unknown, "skips every game: pruned"},
		"a factory of some chains":  {func(w *world) { w.use(a, b) }, Anchor, "cover the chains [1 2 3]"},
		"L1 fails":                  {func(w *world) { w.l1Err = errors.New("429") }, Unknown, "on L1: 429"},
		"own contracts":             {func(w *world) { w.inOneSet() }, Contracts, advice},
		"also without a challenger": {func(w *world) { w.inOneSet().withoutChallenger() }, Contracts, advice},
		"a part of the set":         {func(w *world) { w.inOneSet(); w.Chains = w.Chains[:2] }, Contracts, "a node that has them all"},
		"a later chain":             {func(w *world) { w.inOneSet().use(a, b) }, Contracts, "chains 1, 2 already went through"},
		"migrated with strangers":   {func(w *world) { w.inOneSet().set(c, "isFeatureEnabled(bytes32)", "bool", true) }, Contracts, "chain 3 already went through"},
		"only the lockbox differs":  {func(w *world) { w.inOneSet().use(a, b, c); w.set(c, "ethLockbox()", "address", c) }, Contracts, "never call it again"},
		"an unmet requirement": {func(w *world) {
			w.inOneSet().set(b, "paused()", "bool", true)
			w.refusal = "OPContractsManagerMigrator_SystemPaused()"
		}, Contracts, "a chain is paused (chain 1: false, chain 2: true, chain 3: false)"},
		"two releases": {func(w *world) {
			w.inOneSet().set(b, "lastUsedOPCM()", "address", game)
			w.set(game, "version()", "string", "8.0.3")
		}, Contracts, "one release of the contracts (chain 2 has OPCM v8.0.3, chain 1 has v11.0.0)"},
		"two OPCMs of one release": {func(w *world) { // only the older one refuses
			w.inOneSet().set(b, "lastUsedOPCM()", "address", game)
			w.set(game, "version()", "string", "11.1.0")
			w.refusal = "OPContractsManagerMigrator_SystemPaused()"
		}, Contracts, advice},
		"no OPCM":       {func(w *world) { w.inOneSet().set(b, "lastUsedOPCM()", "address", common.Address{}) }, Contracts, "chain 2 name no OPCM"},
		"no simulation": {func(w *world) { w.inOneSet().simErr = errBusy }, Contracts, "It is not known whether they can be merged"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld()
			tt.change(w)
			found := w.Check(t.Context()).Findings
			if tt.kind == "" {
				require.Empty(t, found)
				return
			}
			require.NotEmpty(t, found)
			require.Equal(t, tt.kind, found[0].Kind)
			require.Contains(t, found[0].Text, tt.text)
			require.Equal(t, tt.text == advice, strings.Contains(found[0].Text, advice), "opcm.migrate is advised only where it is safe")
		})
	}
}

// System tests run the flags for games about super roots.
func TestFlagsForOutputRoots(t *testing.T) {
	w := newWorld()
	w.set(a, "respectedGameType()", "uint32", uint32(8))
	f := w.Check(t.Context()).Factories[0]
	_, err := f.Flags(t.Context(), w, games.Challenger, "URL")
	require.ErrorContains(t, err, "no games that op-challenger plays")
	for _, kind := range []uint32{1, 8} {
		input, _ := w3.MustNewFunc("gameImpls(uint32)", "").EncodeArgs(kind)
		w.answers[string(a[:])+string(input)] = common.LeftPadBytes(game[:], 32)
	}
	for program, want := range map[string]string{games.Proposer: " --game-type=8", games.Challenger: " --game-types=cannon-kona,permissioned", games.Monitor: ""} {
		flags, err := f.Flags(t.Context(), w, program, "URL")
		require.NoError(t, err)
		require.Equal(t, "--game-factory-address="+a.Hex()+want+" --rollup-rpc=URL", strings.Join(flags, " "))
	}
}

func TestProposerOfZKGamesGetsNoFlags(t *testing.T) {
	w := newWorld()
	w.set(a, "respectedGameType()", "uint32", uint32(10))
	f := w.Check(t.Context()).Factories[0]
	_, err := f.Flags(t.Context(), w, games.Proposer, "http://node/1")
	require.ErrorContains(t, err, "the factory "+a.Hex()+" and the URL http://node/1")
	flags, err := f.Flags(t.Context(), w, games.Monitor, "http://node/1")
	require.NoError(t, err)
	require.Contains(t, flags, "--superroot-rpc=http://node/1")
}

func TestKeptReportNeverAdvisesTheMigration(t *testing.T) {
	w := newWorld().inOneSet()
	w.ShownAtOnce = false
	report := w.Check(t.Context())
	require.True(t, Has(report.Findings, Contracts))
	require.NotRegexp(t, "opcm.migrate|fault-proofs migration", report.Findings[0].Text)
	for _, want := range []bool{false, true} {
		moved, err := w.Moved(t.Context(), report)
		require.NoError(t, err)
		require.Equal(t, want, moved)
		w.use(a, b, c)
	}
}

func TestShortFailureKeepsTheLastResult(t *testing.T) {
	var l Latest
	unknown, gap := []Finding{{Kind: Unknown}}, []Finding{{Kind: History}}
	for _, step := range []struct {
		second      int64
		found, want []Finding
		checked     bool
	}{{1, unknown, nil, false}, {2, gap, gap, true}, {100, unknown, gap, true}, {159, unknown, gap, true}, {160, unknown, unknown, true}, {161, nil, nil, true}} {
		l.Note(step.found, time.Unix(step.second, 0))
		got, checked := l.Findings()
		require.Equal(t, step.want, got, step.second)
		require.Equal(t, step.checked, checked, step.second)
		require.Equal(t, step.second == 100 || step.second == 159, l.Outdated(), step.second)
	}
}
