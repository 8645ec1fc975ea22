package sequencer

import (
	"cmp"
	"fmt"
	"math/rand"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/forecast"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/bubble"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// rig is real sequencers, with their planners and timeouts, on engines that wait instead of computing. The first chain is idle
// at first. Then its mempool never empties, and each load lasts for phaseSlots.
type rig struct {
	operators, subblocks   int
	blockTime              uint64
	loads                  []txCosts
	slowness               int // of the last operator, in percent; 0: as the others
	hiccup, lookup, chores time.Duration
	stall, outage, admits  time.Duration
	stuck                  bool
	collects, noTargets    bool
	silent                 bool // nobody streams, and voters give no slack, as with v0.1.4
	old                    int  // so many operators have the timeouts of v0.1.5
}

const idleSlots, phaseSlots = 6, 16

// carried is what a rig's first operator has seen.
type carried struct {
	phases [][]int       // the real transactions of each block
	lost   int           // rounds
	apart  int           // slots without one of the chains
	late   time.Duration // is the last block
	latest time.Duration // is any block
}

func (r rig) run(t *testing.T) (got carried) {
	dir := t.TempDir()
	bubble.Test(t, func(t *testing.T) {
		worlds, seats := make([]*world, r.operators), make([]*seat, r.operators)
		for i := range worlds {
			worlds[i] = newWorld(t, filepath.Join(dir, fmt.Sprint(i)))
			seats[i] = &seat{self: i, all: seats, inbox: make(chan letter, 1<<14), done: make(chan struct{})}
			if r.silent {
				seats[i].release = v014
			} else if i < r.old {
				seats[i].release = v015
			}
			r.wire(worlds[i], worlds[0].l1, seats[i])
		}
		for _, w := range worlds {
			w.start()
			defer w.finish()
		}
		w, slot := worlds[0], time.Duration(r.blockTime)*time.Second
		w.run((idleSlots - 1) * slot)
		seats[0].lost.Store(0)
		w.run(time.Duration(len(r.loads)*phaseSlots+3) * slot)
		got = carried{phases: make([][]int, len(r.loads)), lost: int(seats[0].lost.Load())}
		for _, report := range w.sealed(0) {
			phase := r.phase(w, uint64(report.Slot))
			if phase < 0 {
				continue
			}
			got.apart += 2 - len(report.Blocks)
			got.late = report.Late
			got.latest = max(got.latest, report.Late)
			if len(report.Blocks) > 0 && report.Blocks[0].Chain == chainA {
				got.phases[phase] = append(got.phases[phase], (report.Blocks[0].Transactions-1)*weight)
			}
		}
	})
	t.Logf("%+v\n%+v, %v late", r, got, got.late)
	return got
}

// phase is the index of a slot's load, -1 if it has none.
func (r rig) phase(w *world, slot uint64) int {
	n := int((slot-w.genesis)/r.blockTime) - idleSlots
	if n < 0 || n >= len(r.loads)*phaseSlots {
		return -1
	}
	return n / phaseSlots
}

func (r rig) wire(w *world, l1 *l1Chain, s *seat) {
	w.l1, w.cfg.Subblocks, w.unchecked = l1, r.subblocks, true
	for _, c := range w.chains {
		c.view.l1, c.hung, c.rollup.BlockTime = l1, true, r.blockTime
		c.rollup.Genesis.SystemConfig.GasLimit = 1e9
		c.engine.Share(backlogTxs)
	}
	busy := &waitingEngine{Engine: w.a().engine, slowness: 100, hiccup: r.hiccup, lookup: r.lookup, chores: r.chores, stall: r.stall, outage: r.outage, admits: r.admits, stuck: r.stuck, collects: r.collects, noTargets: r.noTargets, costs: func(slot uint64) *txCosts {
		if phase := r.phase(w, slot); phase >= 0 {
			return &r.loads[phase]
		}
		return nil
	}}
	if s.self == r.operators-1 {
		busy.slowness = cmp.Or(r.slowness, 100)
	}
	w.engineOf = func(c *testChain) engine.Engine {
		return map[chainID]engine.Engine{chainA: busy, chainB: c.engine}[c.id]
	}
	if r.operators == 1 {
		return
	}
	w.rotation = func(m rotation.Machine) (rotation.Rotation, error) {
		s.m = rotation.Adapt(m)
		s.forecasts = s.m.(forecast.Machine)
		if !r.silent {
			s.forecasts.StreamTo(s.stream)
		}
		params := protocol.Default()
		params.Subblocks = uint64(r.subblocks)
		return s, s.m.Follow(rotation.Terms{Params: &params})
	}
}

// ideal is how many transactions a block would have if nothing but the leader's engine took time.
func (r rig) ideal(c txCosts) int { return int(r.blockTime) * 1e6 / (c.fill + c.seal + c.insert) }

func meanOf(sizes []int) (sum int) {
	for _, n := range sizes {
		sum += n
	}
	return sum / len(sizes)
}

// Blocks are even from the third of a burst on. When the load changes, one block overshoots, and the set catches up first.
// So may the first block of several subblocks. Without forecasts, an operator learns of a burst only in its own turn.
const burstSlots, changeSlots = 2, 7

// check runs the rig. The blocks must have a percentage of the ideal.
func (r rig) check(t *testing.T, percent int) {
	got := r.run(t)
	require.Zero(t, got.lost, "lost rounds")
	require.Zero(t, got.apart, "slots without one of the chains")
	require.Less(t, got.late, time.Duration(r.blockTime)*time.Second*3/4)
	for i, sizes := range got.phases {
		require.Len(t, sizes, phaseSlots)
		steady := sizes[changeSlots:]
		if i == 0 && !r.silent && r.subblocks == 1 {
			steady = sizes[burstSlots:]
		}
		require.Less(t, slices.Max(steady), slices.Min(steady)*3/2, "the blocks of load %d are uneven", i)
		require.GreaterOrEqual(t, 100*meanOf(steady)/r.ideal(r.loads[i]), percent, "percent of the ideal, for load %d", i)
	}
}

func TestSetUnderBacklog(t *testing.T) {
	t.Parallel()
	changing := []txCosts{computeLoad, storageLoad, computeLoad}
	for name, tc := range map[string]struct {
		rig
		percent int
	}{
		"real workload":        {rig{operators: 4, subblocks: 1, blockTime: 1, loads: []txCosts{realLoad}}, 80},
		"without forecasts":    {rig{operators: 4, subblocks: 1, blockTime: 1, loads: []txCosts{realLoad}, silent: true}, 49},
		"an earlier op-geth":   {rig{operators: 2, subblocks: 1, blockTime: 1, loads: []txCosts{realLoad}, noTargets: true}, 80},
		"burst of slow seals":  {rig{operators: 2, subblocks: 1, blockTime: 2, loads: []txCosts{storageLoad}}, 85},
		"changing load":        {rig{operators: 2, subblocks: 1, blockTime: 1, loads: changing}, 75},
		"changing load, 2 s":   {rig{operators: 2, subblocks: 1, blockTime: 2, loads: changing}, 85},
		"changing load, alone": {rig{operators: 1, subblocks: 1, blockTime: 1, loads: changing}, 80},
	} {
		t.Run(name, func(t *testing.T) {
			if tc.blockTime > 1 {
				testflags.Long(t)
			}
			tc.check(t, tc.percent)
		})
	}
}

func TestDrawnBacklogs(t *testing.T) {
	t.Parallel()
	for _, seed := range testflags.Seeds(20) {
		rng := rand.New(rand.NewSource(seed))
		r := rig{operators: 1 << rng.Intn(3), subblocks: []int{1, 1, 2, 5}[rng.Intn(4)], blockTime: uint64(1 + rng.Intn(2))}
		for range 2 {
			fill := 150 + rng.Intn(300)
			r.loads = append(r.loads, txCosts{fill: fill, run: fill * (60 + rng.Intn(40)) / 100, seal: fill * rng.Intn(150) / 100, insert: fill * rng.Intn(50) / 100})
		}
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { r.check(t, 50) })
	}
}

// The short fill of a late slot is mostly lookup. It must not make transactions seem cheap to seal.
func TestLookupCausesNoSwings(t *testing.T) {
	t.Parallel()
	r := rig{operators: 1, subblocks: 1, blockTime: 1, loads: []txCosts{unpatchedLoad}, lookup: 100 * time.Millisecond}
	steady := r.run(t).phases[0][changeSlots:]
	require.Less(t, slices.Max(steady), slices.Min(steady)*3/2)
	require.Greater(t, meanOf(steady), r.ideal(unpatchedLoad)*3/4)
}

// A late slot begins while its client still sorts a full mempool, for much longer than a late fill lasts.
func TestLateSlotsCarryTransactions(t *testing.T) {
	t.Parallel()
	for _, operators := range []int{1, 4} {
		for _, subblocks := range testflags.Cases([]int{1, 5}) {
			r := rig{operators: operators, subblocks: subblocks, blockTime: 1, loads: []txCosts{realLoad}, lookup: 300 * time.Millisecond, outage: 1800 * time.Millisecond}
			got := r.run(t)
			require.Zero(t, got.lost+got.apart)
			require.Greater(t, got.latest, 1500*time.Millisecond)
			require.Less(t, got.late, 750*time.Millisecond, "it has caught up")
			inMinFill := int(DefaultConfig().MinFill.Microseconds()) / realLoad.fill
			require.GreaterOrEqual(t, slices.Min(got.phases[0][4:]), inMinFill*9/10)
			if subblocks == 1 {
				require.Greater(t, got.phases[0][8], slices.Max(got.phases[0])*2/3, "the second block after the late ones")
			}
		}
	}
}

// Admitting transactions takes so much of the client that even empty blocks would fall behind.
func TestOverloadedChainCarriesTransactions(t *testing.T) {
	t.Parallel()
	r := rig{operators: 1, subblocks: 1, blockTime: 1, loads: []txCosts{realLoad}, lookup: 400 * time.Millisecond, admits: 800 * time.Millisecond}
	sizes := r.run(t).phases[0]
	require.Greater(t, len(sizes), phaseSlots/2)
	require.Positive(t, slices.Min(sizes[burstSlots:]))
}

// The mempool is never read in time. The leader gives up before its round ends.
func TestPatienceWithAMempoolLosesNoRound(t *testing.T) {
	t.Parallel()
	got := rig{operators: 4, subblocks: 1, blockTime: 1, loads: []txCosts{realLoad}, stuck: true, admits: 400 * time.Millisecond}.run(t)
	require.Zero(t, got.lost)
}

// A client's other work takes the same time in each slot, but now from the fill and now from the seal.
func TestChoresCauseNoSwings(t *testing.T) {
	t.Parallel()
	for _, operators := range testflags.Cases([]int{1, 2}) {
		for _, load := range []txCosts{unpatchedLoad, storageLoad} {
			got := rig{operators: operators, subblocks: 1, blockTime: 1, loads: []txCosts{load, load}, chores: 200 * time.Millisecond}.run(t)
			require.Zero(t, got.lost+got.apart)
			require.Less(t, slices.Max(got.phases[1]), slices.Min(got.phases[1])*3/2)
		}
	}
}

// The slow one falls behind, and after three misses its turns are skipped.
func TestSlowVoterCostsNoCapacity(t *testing.T) {
	t.Parallel()
	testflags.Long(t)
	r := rig{operators: 4, subblocks: 1, blockTime: 1, loads: []txCosts{realLoad, realLoad}}
	even := r.run(t)
	for _, r.slowness = range []int{130, 300} {
		got := r.run(t)
		require.Zero(t, got.apart)
		require.GreaterOrEqual(t, meanOf(got.phases[1]), meanOf(even.phases[1])*9/10)
	}
}

func TestLateAnswersLoseNoRound(t *testing.T) {
	t.Parallel()
	got := rig{operators: 2, subblocks: 1, blockTime: 1, loads: []txCosts{realLoad}, hiccup: 550 * time.Millisecond}.run(t)
	require.Zero(t, got.lost+got.apart)
	sizes := got.phases[0][burstSlots:]
	require.Greater(t, slices.Min(sizes), meanOf(sizes)/3, "the slot after a late one")
}

// The next slot begins after its cut.
func TestStallEmptiesNoBlock(t *testing.T) {
	t.Parallel()
	got := rig{operators: 2, subblocks: 1, blockTime: 1, loads: []txCosts{realLoad}, stall: 500 * time.Millisecond}.run(t)
	require.Zero(t, got.lost+got.apart)
	sizes := got.phases[0][burstSlots:]
	require.Greater(t, slices.Min(sizes), slices.Max(sizes)/4)
}

// Blocks are smaller while the client is slow, but no longer.
func TestBlocksRecoverAfterSlowSpells(t *testing.T) {
	t.Parallel()
	load := txCosts{fill: 160, run: 140, seal: 75, insert: 85}
	for _, operators := range testflags.Cases([]int{1, 2}) {
		got := rig{operators: operators, subblocks: 1, blockTime: 1, loads: []txCosts{load}, collects: true}.run(t)
		require.Zero(t, got.lost+got.apart)
		cycle := slices.Sorted(slices.Values(got.phases[0][phaseSlots-8:]))
		largest := slices.Max(cycle)
		require.Greater(t, cycle[0], largest/4)
		require.Greater(t, cycle[3], largest*7/10, "more blocks are small than the client was slow for")
	}
}

// No plan knows that storing has become slow, so the first such block takes two seconds.
func TestSlowStoringLosesNoRound(t *testing.T) {
	t.Parallel()
	loads := []txCosts{computeLoad, {fill: 400, run: 390, seal: 4, insert: 450}}
	for _, operators := range testflags.Cases([]int{2, 1, 4}) {
		got := rig{operators: operators, subblocks: 1, blockTime: 2, loads: loads}.run(t)
		require.Zero(t, got.lost, "lost rounds")
		require.Zero(t, got.apart, "slots without one of the chains")
	}
}

// The other chain waits two block times, and not the minute that the large block takes.
func TestPatienceWithStoringEnds(t *testing.T) {
	t.Parallel()
	loads := []txCosts{computeLoad, {fill: 400, run: 390, seal: 4, insert: 30_000}}
	got := rig{operators: 1, subblocks: 1, blockTime: 1, loads: loads}.run(t)
	require.Len(t, got.phases[1], 1, "the busy chain's blocks")
	require.Equal(t, phaseSlots-1, got.apart, "slots of the other chain alone")
	require.Less(t, got.latest, 3*time.Second)
}

// A slot after a late one begins late too. Its leader must not keep taking time that its voters do not give.
func TestImpatientVotersCostFewRounds(t *testing.T) {
	t.Parallel()
	testflags.Long(t)
	changing := []txCosts{computeLoad, storageLoad, computeLoad}
	got := rig{operators: 2, subblocks: 1, blockTime: 2, loads: changing, hiccup: 200 * time.Millisecond, silent: true}.run(t)
	require.Zero(t, got.apart)
	require.Less(t, got.lost, len(changing)*phaseSlots/5)
}
