package synccall_test

import (
	"flag"
	"fmt"
	"maps"
	"math/rand"
	"slices"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

var trees = flag.Int("seeds", 300, "how many random call trees a test runs")

// grower draws call trees.
type grower struct {
	*rand.Rand
	chains uint64
	calls  int    // that it may still add
	salt   uint32 // makes requests differ: a repeated one may need no hop
}

// randomSteps are those of a user.
func randomSteps(seed int64) (steps []step) {
	g := &grower{Rand: rand.New(rand.NewSource(seed))}
	g.chains, g.calls = 2+uint64(g.Intn(3)), 2+g.Intn(30)
	for range 1 + g.Intn(3) {
		to := g.actor()
		s := call(to, g.body(to.chain, 1, nil, false)...)
		if g.Intn(4) == 0 {
			s.kind, s.amount = opPay, 1+g.Uint32()%1000
		}
		steps = append(steps, s)
	}
	return steps
}

func (g *grower) actor() actor { return actorOf(chainA+g.Uint64()%g.chains, g.Intn(2)) }

// body draws the steps of a call on a chain. They mostly keep away from the chains that wait for a read, or most would abort.
func (g *grower) body(chain uint64, depth int, readers []uint64, static bool) []step {
	g.salt++
	out := []step{{kind: opLook, token: token, amount: g.salt}}
	for range g.Intn(5) {
		what, amount := []common.Address{ether, token}[g.Intn(2)], 1+g.Uint32()%1000
		switch n := g.Intn(10); {
		case n < 2 && !static:
			out = append(out, write)
		case n < 3 || g.calls <= 0 || depth > 4:
			out = append(out, look)
		case n == 3 && !static:
			g.calls--
			out = append(out, transfer(g.actor(), what, amount))
		default:
			g.calls--
			to, waiting := g.actor(), readers
			if slices.Contains(readers, to.chain) && g.Intn(15) > 0 {
				to = actorOf(chain, 0)
			}
			if (static || n < 6) && to.chain != chain {
				waiting = append(slices.Clone(readers), chain)
			}
			s := call(to, g.body(to.chain, depth+1, waiting, static || n < 6)...)
			if n < 6 {
				s.kind = opRead
			} else if n == 6 && !static {
				s = pay(s.to, what, amount, s.inner...)
			}
			out = append(out, s.catching([]uint8{uncaught, bare, bare, proved, proved}[g.Intn(5)]))
		}
	}
	if g.Intn(20) < min(depth*depth, 5) && (len(out) < 4 || g.Intn(3) == 0) {
		return append(out, revert)
	}
	if !static {
		out = append(out, write)
	}
	return out
}

// How an intent can end. Those that abort are parts of the failure's reason.
const (
	executed         = "executed"
	reverted         = "reverted as on one chain"
	abortCaught      = "caught a revert around a remote call that had succeeded"
	abortFailedAfter = "reverted after it had written to another chain, or read its caller's"
	abortReadsBack   = "a remote read calls back"
	abortTooMany     = "more than 16 calls"
)

// oracle says how steps end, from the documented rules and the tree alone.
type oracle struct {
	abort   string
	calls   int      // between chains
	writes  int      // remote calls that have succeeded
	lost    bool     // a revert around one was caught, which shows at the next call or return
	readers []uint64 // chains that wait for a read
	visits  []uint64 // the destination of each call
}

func predict(steps []step) string {
	o := new(oracle)
	ok := o.run(chainA, steps, false)
	switch {
	case o.abort != "":
		return o.abort
	case !ok:
		return reverted
	case o.lost:
		return abortCaught
	}
	return executed
}

func (o *oracle) abortIf(condition bool, reason string) {
	if condition && o.abort == "" {
		o.abort = reason
	}
}

func (o *oracle) run(chain uint64, steps []step, static bool) (ok bool) {
	for _, s := range steps {
		if s.kind == opRevert {
			return false
		}
		if s.kind < opCall {
			continue
		}
		writes := o.writes
		if o.call(chain, s, static || s.kind == opRead) {
			continue
		}
		if s.catches == uncaught {
			return false
		}
		o.lost = o.lost || o.writes > writes
	}
	return true
}

func (o *oracle) call(from uint64, s step, static bool) (ok bool) {
	to := s.to.chain
	if to == from {
		return o.run(to, s.inner, static)
	}
	o.calls++
	o.abortIf(o.lost, abortCaught)
	o.abortIf(slices.Contains(o.readers, to), abortReadsBack)
	o.abortIf(o.calls > intent.MaxCalls, abortTooMany)
	o.visits = append(o.visits, to)
	if static {
		o.readers = append(o.readers, from)
		defer func() { o.readers = o.readers[:len(o.readers)-1] }()
		return o.run(to, s.inner, true)
	}
	writes, visits := o.writes, len(o.visits)
	if !o.run(to, s.inner, false) {
		o.abortIf(o.writes > writes || slices.Contains(o.visits[visits:], from), abortFailedAfter)
		return false
	}
	o.abortIf(o.lost, abortCaught)
	o.writes++
	return true
}

// roomy has enough gas for any random tree.
func (w *world) roomy(steps []step) *intent.Intent {
	in := w.unsigned(steps...)
	in.Gas = 3_000_000
	return signed(in)
}

func TestCallTreesAgainstOneChain(t *testing.T) {
	for _, y := range allWays {
		t.Run(y.String(), y.testCallTrees)
	}
}

func (y way) testCallTrees(t *testing.T) {
	counts, all, tooLong := map[string]int{}, testflags.Seeds(*trees), 0
	for _, seed := range all {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			w, steps := y.world(t), y.possible(randomSteps(seed))
			supply, want := w.supply(), predict(steps)
			results, failed := w.lead(w.roomy(steps))
			// Each run of a bracket stores its tape anew, so the largest trees reach the limit of a search.
			if y == bracketed && failed != nil && strings.Contains(failed.Reason, "took more than 30000000 gas") {
				tooLong++
				require.LessOrEqual(t, tooLong, 1+len(all)/50)
				return
			}
			counts[want]++
			if want == executed {
				require.Nil(t, failed, "%+v", failed)
				w.requireAsOnOneChain(steps, results)
				require.Equal(t, supply, w.supply())
				require.Equal(t, w.deposit(user.Addr), w.balance(actor{chainA, w.verifier()}, ether), "it has the deposits, and no more")
				for _, id := range rollups {
					require.Zero(t, w.balance(actor{id, intent.RouterV2}, ether))
				}
				return
			}
			require.NotNil(t, failed, "expected: %s", want)
			if want != reverted {
				require.Contains(t, failed.Reason, want)
				return
			}
			same := w.probe(someone.Addr, single, user.Addr, toActor("each", pack(onOneChain(steps)...)))
			require.False(t, same.Succeeded())
			require.Equal(t, same.ReturnData, failed.ReturnData, failed.Reason)
		})
	}
	for _, ending := range slices.Sorted(maps.Keys(counts)) {
		t.Logf("%5d %s", counts[ending], ending)
	}
	if len(all) >= 300 {
		require.Len(t, counts, 6, "each ending occurs")
	}
}
