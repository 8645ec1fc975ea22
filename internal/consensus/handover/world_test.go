package handover

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// The world of the search. Each node runs this package's code wired as op-node and the commands wire it.
// The disks, the chain, L1, the agreement and the connections are fakes.

const onlyChain sequence.ChainID = 901

// made is a block, and who has made it.
type made struct {
	Block
	parent *made
	makers []*machine // none: L1 has forced it
	// orphaned: L1 has replaced it or an ancestor, by a reorg or with another block.
	orphaned bool
	// lost: it was on a disk that a copy has replaced. A solo operator that starts on a copy gives such blocks up.
	lost bool
}

// history is a chain from block 0 on.
type history []*made

func (h history) head() *made            { return h[len(h)-1] }
func (h history) has(b *made) bool       { return int(b.Number) < len(h) && h[b.Number] == b }
func (h history) with(b *made) history   { return append(slices.Clip(h), b) }
func (h history) leadsTo(o history) bool { return len(h) < len(o) && o.has(h.head()) }

// shared returns what both have.
func (h history) shared(o history) history {
	for !o.has(h.head()) {
		h = h[:len(h)-1]
	}
	return h
}

// machine is a node, with its client.
type machine struct {
	name     string
	operator operators.Operator // zero at a follower
	dir      Dir
	files    map[string][]byte
	chain    history
	safe     int
	voted    bool
	snapshot bool // it has joined by one

	process *process // nil while op-node is down
	// commanding: one of the commands runs, and has their lock.
	commanding bool
}

// process is a run of op-node.
type process struct {
	node    Node
	gate    *Gate // at the first operator
	standby Standby
	busy    bool // in a step that waits for its peers
}

// backup is a copy of a machine's data.
type backup struct {
	files map[string][]byte
	chain history
	safe  int
}

// mends are those of the product. A test takes one out to see the search find its fault.
type mends struct{ abandonVoids, startNeedsPermit bool }

type world struct {
	t     *testing.T
	draw  *rand.Rand
	mends mends

	set      *operators.Genesis
	machines []*machine
	first    *machine
	l1       history // the safe chain
	agreed   history // the set's chain, once it has made a block
	blocks   []*made
	files    [][]byte // all that hand-over has printed
	backups  []backup // of the first operator

	// meanwhile lets other things happen while a node or a command waits.
	meanwhile func()
	// lossy: answers are lost, commands are killed, and machines crash as they write.
	lossy bool
	story []string
	fork  error
	seen  map[string]int
}

func newWorld(t *testing.T, seed int64, m mends, powers []uint64) *world {
	w := &world{t: t, draw: rand.New(rand.NewPCG(uint64(seed), 1)), mends: m, meanwhile: func() {}, seen: map[string]int{}}
	w.set = &operators.Genesis{Set: "ours", Chains: []sequence.ChainID{onlyChain}}
	w.l1 = history{{Block: Block{Hash: common.Hash{0xff}}}}
	disk = w
	t.Cleanup(func() { disk = osFiles{} })
	add := func(name string, o operators.Operator) {
		w.machines = append(w.machines, &machine{name: name, operator: o, dir: Dir(name), files: map[string][]byte{}, chain: w.l1})
	}
	for i, power := range powers {
		o := operators.Operator{Name: fmt.Sprint("op", i), Address: common.Address{byte(i + 1)}, ConsensusKey: operators.ConsensusKey{byte(i + 1)}, Power: power}
		w.set.Operators = append(w.set.Operators, o)
		add(o.Name, o)
	}
	add("follower", operators.Operator{})
	w.first = w.machines[0]
	w.backUp()
	w.tell("the powers are %v", powers)
	return w
}

func (w *world) tell(format string, args ...any) {
	w.story = append(w.story, fmt.Sprintf(format, args...))
}

// note tells an event of a kind that the search has to reach.
func (w *world) note(m *machine, event string) {
	w.seen[event]++
	w.tell("%s: %s", m.name, event)
}

func (w *world) oneIn(n int) bool { return w.draw.IntN(n) == 0 }

func pick[T any](w *world, from []T) T { return from[w.draw.IntN(len(from))] }

// killed ends a step of a process that has died while it waited.
type killed struct{}

func survive(step func()) {
	defer func() {
		if r := recover(); r != nil && r != (killed{}) {
			panic(r)
		}
	}()
	step()
}

func (w *world) machine(name string) *machine {
	return w.machines[slices.IndexFunc(w.machines, func(m *machine) bool { return m.name == name })]
}

// The world is the fileSystem of all machines.

func (w *world) ReadFile(path string) ([]byte, error) {
	data, exists := w.machine(filepath.Dir(path)).files[filepath.Base(path)]
	if !exists {
		return nil, fs.ErrNotExist
	}
	return data, nil
}

func (w *world) Replace(path string, data []byte) error {
	w.change(path).files[filepath.Base(path)] = data
	return nil
}

func (w *world) Remove(path string) error {
	delete(w.change(path).files, filepath.Base(path))
	return nil
}

func (w *world) SyncDir(string) error { return nil }

// change returns the machine that is about to change a file, unless it crashes.
func (w *world) change(path string) *machine {
	m := w.machine(filepath.Dir(path))
	if w.lossy && w.oneIn(50) {
		w.note(m, "crashes before a write")
		m.process = nil
		panic(killed{})
	}
	return m
}

// line is the Caller and the clock of one process or command.
type line struct {
	clock.Clock
	w     *world
	from  *machine
	alive func() bool
	// mute: its voids only ask.
	mute bool
}

func (l line) NodeID() string { return l.from.name }

func (l line) wait() {
	l.w.meanwhile()
	if !l.alive() {
		panic(killed{})
	}
}

// SleepCtx is a command's wait for the first operator's op-node.
func (l line) SleepCtx(context.Context, time.Duration) error {
	l.wait()
	if p := l.from.process; p == nil || p.busy || l.from.voted {
		return context.DeadlineExceeded
	}
	l.w.sequence(l.from)
	return nil
}

func (l line) Ask(_ context.Context, _ *operators.Genesis, peers []string) []Reply {
	return l.call(peers, Question{Caller: l.from.name})
}

func (l line) Void(_ context.Context, _ *operators.Genesis, peers []string) []Reply {
	return l.call(peers, Question{Caller: l.from.name, Void: !l.mute})
}

func (l line) call(peers []string, q Question) (replies []Reply) {
	for _, peer := range peers {
		l.wait()
		reply := Reply{Err: errors.New("it has crashed")}
		survive(func() { reply = l.w.answer(peer, q) })
		if l.w.lossy && l.w.oneIn(20) {
			reply = Reply{Err: errors.New("its answer is lost")}
		}
		reply.Peer = peer
		replies = append(replies, reply)
	}
	l.wait()
	return replies
}

func (w *world) answer(peer string, q Question) Reply {
	m := w.machine(nodeIDOf(peer))
	switch p := m.process; {
	case p == nil:
		return Reply{Err: errors.New("it is down")}
	case p.node.Past == Joined:
		return Reply{RunsSet: true}
	}
	g, err := m.process.standby.Answer(m.process.node, q, Greeting{Set: w.set.ID(), Operator: m.operator.Address, ConsensusKey: m.operator.ConsensusKey})
	require.NoError(w.t, err)
	if q.Void && !g.Joins {
		w.note(m, "voids")
	}
	return g.reply(w.set)
}

func (w *world) past(m *machine) Past {
	past, err := m.dir.Past(w.set.ID())
	require.NoError(w.t, err)
	switch { // the fakes write no ledger
	case past == Joined || m.snapshot:
		return Joined
	case m == w.first:
		return SequencedAlone
	}
	return Followed
}

func (w *world) node(l line) Node {
	var peers []string
	for _, o := range w.set.Operators {
		peers = append(peers, o.Name+"@host")
	}
	return Node{
		Dir: l.from.dir, Past: w.past(l.from), Set: w.set, First: w.first.name, Follower: l.from.operator.Power == 0,
		Caller: l, Peers: func() ([]string, error) { return peers, nil }, Timeout: time.Hour,
	}
}

// start restarts a machine's op-node with the set's settings.
func (w *world) start(m *machine) {
	p := new(process)
	p.node = w.node(line{w: w, from: m, alive: func() bool { return m.process == p }})
	m.process = p
	w.tell("%s starts", m.name)
	if m != w.first {
		return
	}
	p.gate = &Gate{Dir: m.dir, Heads: func() Blocks { return Blocks{onlyChain: m.chain.head().Block} }, Waits: func(string) {}}
	if p.node.Sequences() && w.mends.startNeedsPermit {
		survive(func() {
			var err error
			p.gate.Permit, err = NewPermit(p.node, m.operator.Address)
			require.NoError(w.t, err)
		})
	}
}

func (w *world) crash(m *machine) {
	m.process = nil
	w.tell("%s is down", m.name)
}

// step lets an idle op-node do something.
func (w *world) step(m *machine, do func(p *process)) {
	p := m.process
	if p == nil || p.busy {
		return
	}
	p.busy = true
	survive(func() { do(p) })
	p.busy = false
}

// sequence is a turn of the first operator's op-node.
func (w *world) sequence(m *machine) {
	w.step(m, func(p *process) {
		if p.node.Past == Joined {
			if !m.voted {
				require.NoError(w.t, p.gate.Restate())
			}
			return
		}
		verdict, err := p.gate.look(w.t.Context())
		require.NoError(w.t, err)
		switch verdict {
		case open:
			m.chain = w.build(m.chain, m)
			w.note(m, "makes a block alone")
		case unpermitted:
			w.note(m, "waits for its peers")
		}
	})
}

// join is a look of a node that stands by. One that has decided to join does so at its next look, unless it crashes.
func (w *world) join(m *machine) {
	w.step(m, func(p *process) {
		if h := p.standby.Joins(); h != nil {
			require.NoError(w.t, m.dir.Begin(h))
			w.note(m, "joins")
			w.start(m)
		} else if p.node.Past != Joined {
			err := p.standby.Join(w.t.Context(), p.node, Clients{onlyChain: m})
			if !errors.Is(err, ErrNoHandover) {
				w.tell("%s at block %d looks at its hand-over: %v", m.name, m.chain.head().Number, err)
			}
		}
	})
}

// Call makes a machine its own Client.
func (m *machine) Call(ctx context.Context, result any, method string, args ...any) error {
	client := derived{safe: m.safe}
	for _, b := range m.chain {
		client.chain = append(client.chain, b.Block)
	}
	return client.Call(ctx, result, method, args...)
}

// build adds a block, and is where the search judges.
func (w *world) build(on history, makers ...*machine) history {
	b := &made{parent: on.head(), makers: makers, orphaned: on.head().orphaned}
	b.Number = uint64(len(on))
	b.Hash = common.Hash{1, byte(len(w.blocks) >> 8), byte(len(w.blocks))}
	for _, other := range w.blocks {
		if w.fork == nil && b.contradicts(other) {
			w.fork = fmt.Errorf("%s and %s have made different blocks %d", other.makers[0].name, makers[len(makers)-1].name, b.Number)
		}
	}
	w.blocks = append(w.blocks, b)
	if len(makers) > 0 {
		w.orphan()
	}
	return on.with(b)
}

func (b *made) contradicts(earlier *made) bool {
	if b.Number != earlier.Number || len(b.makers) == 0 || len(earlier.makers) == 0 {
		return false
	}
	oneNode := len(b.makers) == 1 && slices.Equal(b.makers, earlier.makers)
	return !oneNode && !b.orphaned && !earlier.lost && !earlier.orphaned
}

// agree lets the set make a block, if a quorum has joined, runs, and has the same head.
func (w *world) agree() bool {
	var total uint64
	for _, o := range w.set.Operators {
		total += o.Power
	}
	for _, leader := range w.machines {
		if w.agreed != nil && !leader.chain.has(w.agreed.alive().head()) { // the agreement never goes back on its own blocks
			continue
		}
		var voters []*machine
		var power uint64
		for _, m := range w.machines {
			if m.member() && m.operator.Power > 0 && m.chain.head() == leader.chain.head() {
				voters = append(voters, m)
				power += m.operator.Power
			}
		}
		if 3*power <= 2*total {
			continue
		}
		w.agreed = w.build(leader.chain, voters...)
		for _, m := range voters {
			m.chain, m.voted = w.agreed, true
		}
		w.note(leader, "has a block of the set")
		return true
	}
	return false
}

// alive is what L1 has not replaced.
func (h history) alive() history {
	for h.head().orphaned {
		h = h[:len(h)-1]
	}
	return h
}

func (m *machine) member() bool { return m.process != nil && m.process.node.Past == Joined }

// receive gives a node its next block: a member from the set, and a replica by the first operator's gossip.
func (w *world) receive(m *machine) {
	source := w.agreed
	if !m.member() {
		if w.first.process == nil || w.first.member() {
			return
		}
		source = w.first.chain
	}
	if m.process != nil && m.chain.leadsTo(source) {
		m.chain = source[:len(m.chain)+1]
	}
}

// post makes a chain safe, if it continues L1's. That replaces every other branch.
func (w *world) post(h history) {
	if h = h.alive(); !w.l1.leadsTo(h) {
		return
	}
	w.l1 = h
	w.tell("L1 has block %d", h.head().Number)
	w.orphan()
}

// reorg removes the blocks after one. L1 may force an empty block in their place.
func (w *world) reorg() {
	keep := max(0, int(w.first.chain.head().Number)-1-w.draw.IntN(2))
	for _, b := range w.blocks {
		b.orphaned = b.orphaned || int(b.Number) > keep
	}
	w.l1 = w.l1.alive()
	if w.oneIn(2) {
		w.l1 = w.build(w.l1)
	}
	w.orphan()
	w.note(w.first, "sees a reorg")
	w.tell("it keeps block %d, and L1 has block %d", keep, w.l1.head().Number)
}

// orphan marks the blocks that L1 contradicts, and their descendants.
func (w *world) orphan() {
	for _, b := range w.blocks {
		b.orphaned = b.orphaned || b.parent.orphaned || int(b.Number) < len(w.l1) && !w.l1.has(b)
	}
}

// derive has a node drop what L1 has replaced, and take one block from L1.
func (w *world) derive(m *machine) {
	if m.process == nil {
		return
	}
	m.chain = m.chain.alive()
	if m.chain.leadsTo(w.l1) {
		m.chain = w.l1[:len(m.chain)+1]
	}
	m.safe = len(m.chain.shared(w.l1)) - 1
}

// command runs one at a machine.
func (w *world) command(m *machine, name string, run func(Node, line) error) error {
	if m.commanding {
		return errors.New("another command has the lock")
	}
	m.commanding = true
	defer func() { m.commanding = false }()
	l := line{w: w, from: m, alive: func() bool { return !w.lossy || !w.oneIn(60) }}
	l.mute = name == "--abandon" && !w.mends.abandonVoids
	err := errors.New("it is killed")
	w.tell("%s runs %s", m.name, name)
	survive(func() { err = run(w.node(l), l) })
	if err == nil {
		w.note(m, "has run "+name)
	} else {
		w.note(m, "has failed at "+name)
		w.tell("because %v", err)
	}
	return err
}

// handOver checks nothing beforehand, as with --force. Safety must not rest on check-config.
func (w *world) handOver() error {
	return w.command(w.first, "hand-over", func(n Node, l line) error {
		issued, err := n.HandOver(w.t.Context(), l, func() error { return nil })
		if err != nil {
			return err
		}
		file, err := json.Marshal(issued.Handover)
		w.files = append(w.files, file)
		w.tell("file %d has block %d", len(w.files)-1, issued.Blocks[onlyChain].Number)
		return err
	})
}

func (w *world) abandon() error {
	return w.command(w.first, "--abandon", func(n Node, _ line) error { return n.Abandon(w.t.Context(), false) })
}

func (w *world) takeOver(m *machine, file int) error {
	if w.past(m) == Joined {
		return nil
	}
	return w.command(m, "take-over", func(n Node, _ line) error {
		w.tell("with file %d", file)
		h, err := Decode(w.files[file], w.set)
		require.NoError(w.t, err)
		return n.TakeOver(w.t.Context(), h)
	})
}

// fetchSnapshot needs a set that makes blocks.
func (w *world) fetchSnapshot(m *machine) {
	if w.agreed != nil && !m.commanding && w.past(m) != Joined {
		m.snapshot = true
		w.note(m, "fetches a snapshot")
		w.start(m)
	}
}

func (w *world) backUp() {
	w.backups = append(w.backups, backup{maps.Clone(w.first.files), w.first.chain, w.first.safe})
	w.tell("copy %d is taken", len(w.backups)-1)
}

// restore replaces the data of a machine that has never voted.
func (w *world) restore(m *machine, b backup) {
	for _, block := range w.blocks {
		block.lost = block.lost || slices.Equal(block.makers, []*machine{m}) && !b.chain.has(block)
	}
	m.files = maps.Clone(b.files)
	m.chain, m.safe, m.snapshot = b.chain, b.safe, false
	w.start(m)
}
