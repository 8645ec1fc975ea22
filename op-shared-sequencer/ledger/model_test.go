package ledger

import (
	"errors"
	"fmt"
	"maps"
	"math/rand"
	"slices"
	"syscall"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/durable/crashdisk"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	_ "github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags/sameseed"
)

// model is the log as a plain list of what was done to it.
type model struct {
	records []*modelRecord
	heads   map[sequence.ChainID]modelHead
	below   map[sequence.ChainID]uint64
	final   map[sequence.ChainID]eth.BlockID
	last    common.Hash
	slot    sequence.Slot
}

type modelRecord struct {
	*Record
	pruned map[sequence.ChainID]bool
	made   map[sequence.ChainID]*eth.ExecutionPayloadEnvelope
}

func (r *modelRecord) block(chain sequence.ChainID) *eth.ExecutionPayloadEnvelope {
	if env := r.Payloads[chain]; env != nil {
		return env
	}
	return r.made[chain]
}

type modelHead struct {
	id   eth.BlockID
	time uint64
}

func newModel() *model {
	return &model{heads: map[sequence.ChainID]modelHead{}, below: map[sequence.ChainID]uint64{}, final: map[sequence.ChainID]eth.BlockID{}}
}

func (m *model) clone() *model {
	c := newModel()
	for _, r := range m.records {
		cr := &modelRecord{r.Record, map[sequence.ChainID]bool{}, maps.Clone(r.made)}
		for chain := range r.pruned {
			cr.pruned[chain] = true
		}
		c.records = append(c.records, cr)
	}
	for chain, h := range m.heads {
		c.heads[chain] = h
	}
	for chain, b := range m.below {
		c.below[chain] = b
	}
	for chain, f := range m.final {
		c.final[chain] = f
	}
	c.last, c.slot = m.last, m.slot
	return c
}

func (m *model) append(r *Record) {
	m.records = append(m.records, &modelRecord{r, map[sequence.ChainID]bool{}, map[sequence.ChainID]*eth.ExecutionPayloadEnvelope{}})
	for chain, env := range r.Payloads {
		m.heads[chain] = modelHead{env.ExecutionPayload.ID(), uint64(r.Slot())}
	}
	m.slot, m.last = r.Slot(), r.Subblocks[len(r.Subblocks)-1].Hash()
}

func (m *model) advance(chain sequence.ChainID, env *eth.ExecutionPayloadEnvelope) {
	p := env.ExecutionPayload
	m.records[len(m.records)-1].made[chain] = env
	m.heads[chain] = modelHead{p.ID(), uint64(p.Timestamp)}
	m.below[chain] = min(m.below[chain], uint64(p.BlockNumber)+1)
}

func (m *model) rewind(chain sequence.ChainID, to eth.BlockID) {
	if m.heads[chain].id == to {
		return
	}
	h := modelHead{id: to}
	for _, r := range m.records {
		if env := r.block(chain); env != nil && env.ExecutionPayload.BlockHash == to.Hash {
			h.time = uint64(r.Slot())
		}
	}
	m.heads[chain] = h
	m.below[chain] = min(m.below[chain], to.Number+1)
}

func (m *model) prune(chain sequence.ChainID, below uint64) {
	if _, ok := m.heads[chain]; !ok || below <= m.below[chain] {
		return
	}
	m.below[chain] = below
	for _, r := range m.records {
		for _, o := range r.Subblocks[0].Openings {
			if o.Chain == chain && o.ParentNumber+1 < below {
				r.pruned[chain] = true
			}
		}
	}
	for len(m.records) > 1 && len(m.records[0].pruned) == len(m.records[0].Subblocks[0].Openings) {
		m.records = m.records[1:]
	}
}

// diff says how the log differs from the model, "" if it does not.
func (m *model) diff(l *Ledger) string {
	slot, last, ok := l.Last()
	if slot != m.slot || last != m.last || ok != (m.last != common.Hash{}) {
		return fmt.Sprintf("last is %d %s, want %d %s", slot, last, m.slot, m.last)
	}
	if len(l.Chains()) != len(m.heads) {
		return fmt.Sprintf("chains are %v, want %v", l.Chains(), m.heads)
	}
	for chain, want := range m.heads {
		if id, time, ok := l.Head(chain); !ok || id != want.id || time != want.time {
			return fmt.Sprintf("chain %s: head is %s at %d, want %s at %d", chain, id, time, want.id, want.time)
		}
		if below := l.state.chains[chain].below; below != m.below[chain] { // a prune may change nothing else
			return fmt.Sprintf("chain %s: pruned below %d, want %d", chain, below, m.below[chain])
		}
		if final := l.state.chains[chain].final; final != m.final[chain] {
			return fmt.Sprintf("chain %s: final is %s, want %s", chain, final, m.final[chain])
		}
	}
	i := 0
	for got, err := range l.Slots(0) {
		if err != nil {
			return err.Error()
		}
		if i == len(m.records) {
			return fmt.Sprintf("record of slot %d too many", got.Slot())
		}
		want := m.records[i]
		if got.Slot() != want.Slot() || got.Subblocks[len(got.Subblocks)-1].Hash() != want.Subblocks[len(want.Subblocks)-1].Hash() ||
			string(got.Agreement) != string(want.Agreement) || len(got.Payloads) != len(want.Payloads) {
			return fmt.Sprintf("record %d is of slot %d, want %d", i, got.Slot(), want.Slot())
		}
		for chain, env := range want.Payloads {
			if err := env.ExecutionPayload.CheckEqual(got.Payloads[chain].ExecutionPayload); err != nil {
				return fmt.Sprintf("chain %s, slot %d: %v", chain, want.Slot(), err)
			}
			one, err := l.Payload(chain, env.ExecutionPayload.BlockHash)
			if err != nil || one.ExecutionPayload.BlockHash != env.ExecutionPayload.BlockHash {
				return fmt.Sprintf("chain %s, slot %d: %v", chain, want.Slot(), err)
			}
		}
		for chain, env := range want.made {
			if one, err := l.Payload(chain, env.ExecutionPayload.BlockHash); err != nil || one.ExecutionPayload.CheckEqual(env.ExecutionPayload) != nil {
				return fmt.Sprintf("chain %s, slot %d, made later: %v", chain, want.Slot(), err)
			}
		}
		i++
	}
	if i < len(m.records) {
		return fmt.Sprintf("%d records, want %d", i, len(m.records))
	}
	return ""
}

// TestModel does random things to a log, lets it crash inside any file operation, fills
// its disk and breaks its syncs. After each the log must be as before the interrupted
// call or as after it, nothing else; and after a call that returned, as after it.
func TestModel(t *testing.T) {
	t.Parallel()
	lockDir := t.TempDir()
	var crashes crashCount
	rapid.Check(t, func(t *rapid.T) {
		r := newModelRun(t, lockDir, &crashes)
		defer func() { require.NoError(t, r.log.Close()) }()
		t.Repeat(map[string]func(*rapid.T){
			"append":   r.append,
			"follow":   r.follow,
			"rewind":   r.rewind,
			"prune":    r.prune,
			"finalize": r.finalize,
			"check":    r.check,
			"fork":     r.fork,
			"reopen":   r.reopen,
			"kill":     r.kill,
			"": func(t *rapid.T) {
				if d := r.model.diff(r.log); d != "" {
					t.Fatal(d)
				}
			},
		})
	})
	require.Positive(t, crashes.all)
	require.Positive(t, crashes.torn)
}

// crashCount shows that the test did what it is for.
type crashCount struct{ all, torn int }

var modelChains = []sequence.ChainID{1, 2, 3}

// modelRun is a log on a disk that fails, beside its model.
type modelRun struct {
	lockDir     string
	segmentSize int64
	rng         *rand.Rand
	disk        *crashdisk.Disk
	log         *Ledger
	model       *model
	after       *model // what the model becomes if the next call succeeds
	derived     uint64 // blocks that the log does not have
	crashes     *crashCount
}

func newModelRun(t *rapid.T, lockDir string, crashes *crashCount) *modelRun {
	rng := rand.New(rand.NewSource(rapid.Int64().Draw(t, "seed")))
	r := &modelRun{
		lockDir: lockDir, rng: rng, disk: crashdisk.New(rng), segmentSize: rapid.Int64Range(1, 20_000).Draw(t, "segment size"),
		model: newModel(), after: newModel(), crashes: crashes,
	}
	r.mustOpen(t)
	return r
}

func (r *modelRun) open() (*Ledger, error) {
	return Open(r.lockDir, quiet, WithSegmentSize(r.segmentSize), WithRand(r.rng), onCrashDisk(r.disk), WithSummaries())
}

func (r *modelRun) mustOpen(t *rapid.T) {
	var err error
	r.log, err = r.open()
	require.NoError(t, err)
}

// check writes a summary, of which a crash may leave any part.
func (r *modelRun) check(t *rapid.T) {
	r.do(t, func() error { return checkAll(r.log) })
}

func (r *modelRun) reopen(t *rapid.T) {
	require.NoError(t, r.log.Close())
	r.mustOpen(t)
}

// kill ends the process. Between two calls nothing may be lost.
func (r *modelRun) kill(t *rapid.T) {
	require.NoError(t, r.log.Close())
	r.crashes.all++
	before := r.disk.DurableBytes()
	r.disk = r.disk.Crashed()
	// The new process may die as well, while it mends what it finds.
	for range 3 {
		if r.rng.Intn(3) > 0 {
			break
		}
		r.disk.CrashAt = 1 + r.rng.Intn(4)
		if died, err := r.open(); err == nil {
			require.NoError(t, died.Close())
		} else {
			require.ErrorIs(t, err, crashdisk.ErrDead)
		}
		r.disk = r.disk.Crashed()
	}
	if r.disk.DurableBytes() != before {
		r.crashes.torn++
	}
	r.mustOpen(t)
}

// do makes a call that takes the model to r.after, on a disk that may fail meanwhile.
func (r *modelRun) do(t *rapid.T, call func() error) {
	r.injectFault(t)
	err := call()
	r.disk.Faults = crashdisk.Faults{}
	switch {
	case r.disk.Dead:
		// A call that returned before the crash is durable. This one did not return, or the crash came right after it.
		r.kill(t)
	case errors.Is(err, ErrBroken):
		require.ErrorIs(t, r.log.Rewind(t.Context(), 1, eth.BlockID{Number: 1}), ErrBroken)
		if r.rng.Intn(2) == 0 {
			r.kill(t)
		} else {
			r.reopen(t)
		}
	case err != nil:
		require.True(t, errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EIO), "%v", err)
	}
	if err == nil {
		r.model = r.after
	} else if before := r.model.diff(r.log); before != "" {
		require.Empty(t, r.after.diff(r.log), "the log is neither as before (%s) nor as after %v", before, err)
		r.model = r.after
	}
	require.Empty(t, r.model.diff(r.log))
	r.after = r.model.clone()
}

func (r *modelRun) injectFault(t *rapid.T) {
	fault := rapid.SampledFrom([]string{"", "", "", "crash", "full", "sync", "full and stuck"}).Draw(t, "fault")
	at := r.disk.Ops + 1 + rapid.IntRange(0, 5).Draw(t, "at")
	switch fault {
	case "crash":
		r.disk.CrashAt = at
	case "full":
		r.disk.FullFrom = at
	case "sync":
		r.disk.FailSyncsFrom = 1
	case "full and stuck":
		r.disk.FullFrom, r.disk.FailTruncate = at, true
	}
}

func drawChain(t *rapid.T) sequence.ChainID { return rapid.SampledFrom(modelChains).Draw(t, "chain") }

// loggedBlock draws one of a chain's, false if it has none.
func (r *modelRun) loggedBlock(t *rapid.T, chain sequence.ChainID) (eth.BlockID, bool) {
	var ids []eth.BlockID
	for _, rec := range r.model.records {
		if env := rec.block(chain); env != nil {
			ids = append(ids, env.ExecutionPayload.ID())
		}
	}
	if len(ids) == 0 {
		return eth.BlockID{}, false
	}
	return rapid.SampledFrom(ids).Draw(t, "block"), true
}

// derivedBlock makes one that is not in the log, near the heads.
func (r *modelRun) derivedBlock(t *rapid.T) eth.BlockID {
	r.derived++
	number := uint64(10)
	for _, h := range r.model.heads {
		number = max(number, h.id.Number)
	}
	number += 2
	number -= rapid.Uint64Range(0, min(number, 6)).Draw(t, "derived")
	return eth.BlockID{Hash: common.Hash{0xde, byte(r.derived >> 8), byte(r.derived)}, Number: number}
}

type payloads = map[sequence.ChainID]*eth.ExecutionPayloadEnvelope

func (r *modelRun) append(t *rapid.T) {
	slot := sequence.Slot(1000)
	parents := map[sequence.ChainID]eth.BlockID{}
	for _, chain := range modelChains {
		if rapid.IntRange(0, 9).Draw(t, "leave out") == 0 {
			continue
		}
		h, ok := r.model.heads[chain]
		if !ok || rapid.IntRange(0, 9).Draw(t, "gap") == 0 {
			h.id = r.derivedBlock(t)
		}
		parents[chain] = h.id
		slot = max(slot, sequence.Slot(h.time)+1)
	}
	blocks := payloads{}
	for chain, parent := range parents {
		tx := make([]byte, r.rng.Intn(200))
		r.rng.Read(tx)
		blocks[chain] = makePayload(t, parent, slot, "isthmus", tx)
	}
	if len(blocks) > 0 {
		r.appendRecord(t, makeRecord(slot, r.model.last, 1+r.rng.Intn(3), blocks))
	}
}

func (r *modelRun) appendRecord(t *rapid.T, rec *Record) {
	r.after.append(rec)
	r.do(t, func() error { return r.log.Append(t.Context(), rec) })
}

// follow has a slot agreed on, and the operator makes its block afterwards.
func (r *modelRun) follow(t *rapid.T) {
	chain := drawChain(t)
	h, ok := r.model.heads[chain]
	if !ok {
		return
	}
	slot := max(r.model.slot, sequence.Slot(h.time)) + 1
	env := makePayload(t, h.id, slot, "isthmus", []byte("late"))
	rec := makeRecord(slot, r.model.last, 1, payloads{chain: env})
	rec.Payloads = payloads{}
	r.appendRecord(t, rec)
	if r.model.last != rec.Subblocks[0].Hash() {
		return // the disk did not take it
	}
	r.after.advance(chain, env)
	r.do(t, func() error { return r.log.Advance(t.Context(), chain, env) })
}

func (r *modelRun) rewind(t *rapid.T) {
	chain := drawChain(t)
	to, ok := r.loggedBlock(t, chain)
	if !ok || rapid.IntRange(0, 2).Draw(t, "to a derived block") == 0 {
		to = r.derivedBlock(t)
	}
	r.after.rewind(chain, to)
	r.do(t, func() error { return r.log.Rewind(t.Context(), chain, to) })
}

func (r *modelRun) prune(t *rapid.T) {
	for _, chain := range modelChains {
		if h, ok := r.model.heads[chain]; ok {
			below := h.id.Number - min(h.id.Number, rapid.Uint64Range(0, 12).Draw(t, "keep"))
			r.after.prune(chain, below)
			r.do(t, func() error { return r.log.Prune(t.Context(), chain, below) })
		}
	}
}

func (r *modelRun) finalize(t *rapid.T) {
	chain := drawChain(t)
	if h, ok := r.model.heads[chain]; ok {
		if h.id.Number > r.after.final[chain].Number {
			r.after.final[chain] = h.id
		}
		r.do(t, func() error { return r.log.Finalize(t.Context(), chain, h.id) })
	}
}

// fork is refused: a block that the head descends from has its successor already.
func (r *modelRun) fork(t *rapid.T) {
	chain := drawChain(t)
	h := r.model.heads[chain]
	parent, ok := r.loggedBlock(t, chain)
	if !ok || parent == h.id || !slices.ContainsFunc(r.model.records, func(rec *modelRecord) bool {
		env := rec.block(chain)
		return env != nil && env.ExecutionPayload.BlockHash == h.id.Hash && env.ExecutionPayload.ParentHash == parent.Hash
	}) {
		return
	}
	slot := sequence.Slot(h.time) + 1
	env := makePayload(t, parent, slot, "isthmus")
	require.ErrorIs(t, r.log.Append(t.Context(), makeRecord(slot, r.model.last, 1, payloads{chain: env})), ErrNotNext)
}
