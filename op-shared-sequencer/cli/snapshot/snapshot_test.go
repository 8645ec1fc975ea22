package snapshot

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"crypto/ecdsa"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/log"
	"github.com/gofrs/flock"
	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/wait"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

func TestMain(m *testing.M) {
	const autofile = "github.com/cometbft/cometbft/libs/autofile."
	goleak.VerifyTestMain(m, // as in rotation/cometbft
		goleak.IgnoreTopFunction(autofile+"OpenAutoFile.func1"), goleak.IgnoreTopFunction(autofile+"(*AutoFile).closeFileRoutine"),
		goleak.IgnoreAnyFunction("github.com/cometbft/cometbft/blocksync.(*BlockPool).makeRequestersRoutine"),
		goleak.IgnoreTopFunction("github.com/syndtr/goleveldb/leveldb.(*DB).mpoolDrain"))
}

var discard = log.NewLogger(log.DiscardHandler())

// machine proposes empty slots of two subblocks, and appends them to a ledger.
type machine struct {
	ledger *ledger.Ledger
	full   chan struct{} // closed when the ledger has enough slots
	open   []*sequence.Subblock
	slots  int
}

const enough = 4 // slots

func (m *machine) next() *sequence.Subblock {
	slot, parent, _ := m.ledger.Last()
	s := &sequence.Subblock{Slot: slot + 1, Parent: parent, Index: uint64(len(m.open)), Results: []sequence.Result{{Chain: 901}}}
	if len(m.open) > 0 {
		s.Parent = m.open[len(m.open)-1].Hash()
		s.Seals = []sequence.Seal{{Chain: 901, BlockHash: common.Hash{byte(s.Slot)}, Number: uint64(s.Slot)}}
		return s
	}
	s.Openings = []sequence.Opening{{Chain: 901, ParentNumber: uint64(slot), ParentHash: common.Hash{byte(slot)}}}
	return s
}

func (m *machine) Next(context.Context) error                       { return nil }
func (m *machine) Due([]sequence.ChainID) time.Time                 { return time.Time{} }
func (m *machine) Lead([]sequence.ChainID)                          {}
func (m *machine) Ready() []sequence.ChainID                        { return nil }
func (m *machine) SetChains([]sequence.ChainID) error               { return nil }
func (m *machine) Verify(context.Context, *sequence.Subblock) error { return nil }

func (m *machine) Propose(context.Context, []sequence.ChainID) (*sequence.Subblock, error) {
	if m.slots == enough {
		return nil, rotation.ErrPass
	}
	return m.next(), nil
}

func (m *machine) Commit(ctx context.Context, sub *sequence.Subblock, agreement []byte) error {
	m.open = append(m.open, sub)
	if !sub.Last() {
		return nil
	}
	err := m.ledger.Append(ctx, &ledger.Record{Subblocks: m.open, Agreement: agreement})
	m.open = nil
	m.slots++
	if m.slots == enough {
		close(m.full)
	}
	return err
}

func (m *machine) Agreed() []byte {
	a, err := m.ledger.Agreement()
	if err != nil {
		panic(err)
	}
	return a
}

// operator has the data directory of the only operator of a set.
type operator struct {
	t       *testing.T
	dir     string
	genesis *operators.Genesis
	key     *ecdsa.PrivateKey
}

// newOperator makes the data of an operator that has agreed on some slots. The directory also has files that
// others must not receive.
func newOperator(t *testing.T) *operator {
	o := &operator{t: t, dir: t.TempDir()}
	var err error
	o.key, err = crypto.GenerateKey()
	require.NoError(t, err)
	keys, err := cometbft.InitKeys(config.ConsensusDir(o.dir))
	require.NoError(t, err)
	require.NoError(t, crypto.SaveECDSA(filepath.Join(o.dir, OperatorKeyFile), o.key))
	o.genesis = &operators.Genesis{Set: "test", Time: time.Now().Add(-time.Second).UTC(), Chains: []sequence.ChainID{901}, Operators: []operators.Operator{
		{Name: "a", Address: crypto.PubkeyToAddress(o.key.PublicKey), ConsensusKey: keys.ConsensusKey, Power: 1},
	}}
	led, err := ledger.Open(filepath.Join(o.dir, ledgerDir), discard)
	require.NoError(t, err)
	defer func() { require.NoError(t, led.Close()) }()
	m := &machine{ledger: led, full: make(chan struct{})}
	r := o.rotation(m)
	require.NoError(t, r.Start(context.Background()))
	wait.Next(t, m.full, "slots")
	require.NoError(t, r.Stop(context.Background()))
	for _, name := range []string{"messages/chain-901/db", "messages/chain-901/LOCK", "messages/LOCK", "messages/chain-902.damaged/db", "bundles", "ledger/x.tmp"} {
		path := filepath.Join(o.dir, filepath.FromSlash(name))
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
		require.NoError(t, os.WriteFile(path, []byte(name), 0o644))
	}
	return o
}

func (o *operator) rotation(m rotation.Machine) *cometbft.Rotation {
	o.t.Helper()
	r, err := cometbft.New(cometbft.Config{
		Dir: config.ConsensusDir(o.dir), Genesis: o.genesis, OperatorKey: o.key, Listen: "127.0.0.1:0",
		Fatal: func(err error) { o.t.Error(err) }, Log: discard,
	}, m)
	require.NoError(o.t, err)
	return r
}

func (o *operator) create() ([]byte, *Position) {
	o.t.Helper()
	var b bytes.Buffer
	p, err := Create(context.Background(), o.dir, &b, discard)
	require.NoError(o.t, err)
	return b.Bytes(), p
}

func restore(data []byte, dir string) (*Position, error) {
	return Restore(context.Background(), bytes.NewReader(data), dir, DefaultLimits, discard)
}

// archive is the content of a snapshot, which a test can change.
type archive struct {
	t       *testing.T
	headers []*tar.Header
	content map[string][]byte
}

func openArchive(t *testing.T, data []byte) *archive {
	t.Helper()
	z, err := gzip.NewReader(bytes.NewReader(data))
	require.NoError(t, err)
	a := &archive{t: t, content: map[string][]byte{}}
	for r := tar.NewReader(z); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			return a
		}
		require.NoError(t, err)
		a.headers = append(a.headers, h)
		a.content[h.Name], err = io.ReadAll(r)
		require.NoError(t, err)
	}
}

// state changes what the manifest says.
func (a *archive) state(change func(*manifest)) {
	a.t.Helper()
	var m manifest
	require.NoError(a.t, json.Unmarshal(a.content[manifestName], &m))
	change(&m)
	data, err := json.Marshal(m)
	require.NoError(a.t, err)
	a.content[manifestName], a.headers[0].Size = data, int64(len(data))
}

// add adds a file that the manifest counts.
func (a *archive) add(h tar.Header, body string) {
	a.t.Helper()
	h.Size, h.Mode = int64(len(body)), 0o600
	if h.Typeflag == 0 {
		h.Typeflag = tar.TypeReg
	}
	a.headers, a.content[h.Name] = append(a.headers, &h), []byte(body)
	a.state(func(m *manifest) { m.Files, m.Bytes = m.Files+1, m.Bytes+h.Size })
}

// removeLedger removes the ledger from the archive and its manifest.
func (a *archive) removeLedger() {
	a.t.Helper()
	a.state(func(m *manifest) {
		a.headers = slices.DeleteFunc(a.headers, func(h *tar.Header) bool {
			gone := path.Dir(h.Name) == ledgerDir
			if gone {
				m.Files, m.Bytes = m.Files-1, m.Bytes-h.Size
			}
			return gone
		})
	})
}

func (a *archive) pack() []byte {
	a.t.Helper()
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	w := tar.NewWriter(z)
	for _, h := range a.headers {
		require.NoError(a.t, w.WriteHeader(h))
		_, err := w.Write(a.content[h.Name])
		require.NoError(a.t, err)
	}
	require.NoError(a.t, w.Close())
	require.NoError(a.t, z.Close())
	return b.Bytes()
}

// A new operator begins where another one is, with its own keys.
func TestSnapshot(t *testing.T) {
	o := newOperator(t)
	data, p := o.create()
	require.EqualValues(t, enough, p.Slot)
	require.EqualValues(t, 2*enough, p.Height)
	require.Equal(t, o.genesis.ID(), p.Set)
	require.NotZero(t, p.AppHash)
	require.NotZero(t, p.BlockHash)

	// The new operator has keys already, and the rest of a restore that was killed.
	n := &operator{t: t, dir: t.TempDir(), genesis: o.genesis}
	keys, err := cometbft.InitKeys(config.ConsensusDir(n.dir))
	require.NoError(t, err)
	n.key, err = crypto.GenerateKey()
	require.NoError(t, err)
	require.NoError(t, crypto.SaveECDSA(filepath.Join(n.dir, OperatorKeyFile), n.key))
	require.NoError(t, os.MkdirAll(filepath.Join(n.dir, unpackDir, "rest"), 0o700))
	got, err := restore(data, n.dir)
	require.NoError(t, err)
	require.Equal(t, p, got)

	// It keeps its keys, and nobody else can read its files.
	require.NoDirExists(t, filepath.Join(n.dir, unpackDir))
	kept, err := cometbft.InitKeys(config.ConsensusDir(n.dir))
	require.NoError(t, err)
	require.Equal(t, keys, kept)
	require.NoError(t, filepath.WalkDir(n.dir, func(path string, d fs.DirEntry, err error) error {
		require.NoError(t, err)
		info, err := d.Info()
		require.NoError(t, err)
		require.True(t, path == n.dir || info.Mode().Perm()&0o077 == 0, "%s is for its owner alone", path)
		return nil
	}))

	// Its rotation goes on after the snapshot's last height.
	led, err := ledger.Open(filepath.Join(n.dir, ledgerDir), discard)
	require.NoError(t, err)
	r := n.rotation(&machine{ledger: led, slots: enough})
	require.Equal(t, p.Height, r.Height())
	require.NoError(t, r.Stop(context.Background()))
	require.NoError(t, led.Close())

	// There is no second restore into the directory. A missing directory is created.
	_, err = restore(data, n.dir)
	require.ErrorIs(t, err, ErrNotEmpty)
	_, err = restore(data, filepath.Join(t.TempDir(), "made", "for it"))
	require.NoError(t, err)
}

// A snapshot contains only what others may have, and equal data make equal snapshots.
func TestContent(t *testing.T) {
	o := newOperator(t)
	data, _ := o.create()
	a := openArchive(t, data)
	require.Equal(t, manifestName, a.headers[0].Name)
	require.Contains(t, a.content, "messages/chain-901/db")
	dirs := map[string]bool{}
	secret := fmt.Sprintf("%x", crypto.FromECDSA(o.key))
	for name, c := range a.content {
		dirs[path.Dir(name)] = true
		require.NotContains(t, string(c), secret)
		require.NotContains(t, string(c), "priv_key")
	}
	require.Equal(t, []string{
		".", "consensus/data/blockstore.db", "consensus/data/evidence.db", "consensus/data/state.db", "ledger", "messages/chain-901",
	}, slices.Sorted(maps.Keys(dirs)))
	for _, name := range []string{"LOCK", "messages/chain-901/LOCK", "ledger/LOCK", "ledger/x.tmp"} {
		require.NotContains(t, a.content, name)
	}
	again, _ := o.create()
	require.Equal(t, data, again)
}

// Create refuses the data of a running node, and directories that are not an operator's.
func TestCreateRefuses(t *testing.T) {
	o := newOperator(t)
	led, err := ledger.Open(filepath.Join(o.dir, ledgerDir), discard)
	require.NoError(t, err)
	_, err = Create(context.Background(), o.dir, io.Discard, discard)
	require.ErrorIs(t, err, ErrRunning)
	require.NoError(t, led.Close())
	lock := flock.New(filepath.Join(o.dir, messagesDir, lockFile))
	require.NoError(t, lock.Lock())
	_, err = Create(context.Background(), o.dir, io.Discard, discard)
	require.ErrorIs(t, err, ErrRunning)
	require.NoError(t, lock.Close())
	o.create()

	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	_, err = Create(ctx, o.dir, io.Discard, discard)
	require.ErrorIs(t, err, context.Canceled)

	link := filepath.Join(o.dir, messagesDir, "chain-901", "link")
	require.NoError(t, os.Symlink(filepath.Join(o.dir, OperatorKeyFile), link))
	_, err = Create(context.Background(), o.dir, io.Discard, discard)
	require.ErrorContains(t, err, "not a regular file")
	require.NoError(t, os.Remove(link))

	nowhere := filepath.Join(t.TempDir(), "nowhere")
	_, err = Create(context.Background(), nowhere, io.Discard, discard)
	require.ErrorContains(t, err, "not the data directory")
	require.NoDirExists(t, nowhere)

	require.NoError(t, os.RemoveAll(filepath.Join(o.dir, ledgerDir)))
	require.NoError(t, os.Mkdir(filepath.Join(o.dir, ledgerDir), 0o700))
	_, err = Create(context.Background(), o.dir, io.Discard, discard)
	require.ErrorContains(t, err, "nothing to give")
}

// An operator that has lost its ledger can restore another one's. It keeps its keys, and the record of its votes.
func TestRestoreForOldOperator(t *testing.T) {
	o := newOperator(t)
	data, want := o.create()
	dir := t.TempDir()
	require.NoError(t, os.Rename(filepath.Join(o.dir, OperatorKeyFile), filepath.Join(dir, OperatorKeyFile)))
	require.NoError(t, os.Rename(config.ConsensusDir(o.dir), config.ConsensusDir(dir)))
	_, err := restore(data, dir)
	require.ErrorIs(t, err, ErrNotEmpty, "its own blocks are there")
	for _, name := range sharedDirs() {
		require.NoError(t, os.RemoveAll(filepath.Join(dir, name)))
	}
	log := filepath.Join(config.ConsensusDir(dir), "data", "cs.wal")
	require.NoError(t, os.Rename(log, log+".away"))
	_, err = restore(data, dir)
	require.ErrorIs(t, err, ErrNotEmpty)
	require.NoError(t, os.Rename(log+".away", log))

	// The others may still vote at the height of its last vote. So the snapshot must not be older than that.
	votedAt := func(height uint64) {
		state := fmt.Sprintf(`{"height":"%d","round":0,"step":3}`, height)
		require.NoError(t, os.WriteFile(filepath.Join(config.ConsensusDir(dir), "data", "priv_validator_state.json"), []byte(state), 0o600))
	}
	votedAt(want.Height + 2)
	before := tree(t, dir)
	_, err = restore(data, dir)
	require.ErrorIs(t, err, cometbft.ErrOld)
	require.Equal(t, before, tree(t, dir))
	votedAt(want.Height + 1)
	got, err := restore(data, dir)
	require.NoError(t, err)
	require.Equal(t, want, got)

	o.dir = dir
	led, err := ledger.Open(filepath.Join(dir, ledgerDir), discard)
	require.NoError(t, err)
	defer func() { require.NoError(t, led.Close()) }()
	r := o.rotation(&machine{ledger: led, full: make(chan struct{})})
	require.Equal(t, want.Height, r.Height())
	require.NoError(t, r.Stop(t.Context()))
}

// Restore changes nothing in a directory that an operator has used.
func TestRestoreOverData(t *testing.T) {
	data, _ := newOperator(t).create()
	for name, make := range map[string]func(dir string) error{
		"other files": func(dir string) error { return os.WriteFile(filepath.Join(dir, "notes"), nil, 0o600) },
		"a ledger":    func(dir string) error { return os.Mkdir(filepath.Join(dir, ledgerDir), 0o700) },
		"a key that has voted": func(dir string) error {
			dir = config.ConsensusDir(dir)
			if _, err := cometbft.InitKeys(dir); err != nil {
				return err
			}
			return os.WriteFile(filepath.Join(dir, "data", "priv_validator_state.json"), []byte(`{"height":"7","round":0,"step":3}`), 0o600)
		},
		"subblocks that were signed": func(dir string) error {
			dir = filepath.Join(config.ConsensusDir(dir), "data")
			if err := os.MkdirAll(dir, 0o700); err != nil {
				return err
			}
			return os.WriteFile(filepath.Join(dir, "subblock_sign_state"), nil, 0o600)
		},
		"a link to a key": func(dir string) error { return os.Symlink("elsewhere", filepath.Join(dir, OperatorKeyFile)) },
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			require.NoError(t, make(dir))
			before := tree(t, dir)
			_, err := restore(data, dir)
			require.ErrorIs(t, err, ErrNotEmpty)
			require.Equal(t, before, tree(t, dir))
		})
	}
}

func tree(t *testing.T, dir string) (names []string) {
	t.Helper()
	require.NoError(t, filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		names = append(names, path)
		return err
	}))
	return names
}

// refuses checks that Restore fails and leaves no files.
func refuses(t *testing.T, data []byte, want string) {
	t.Helper()
	root := t.TempDir()
	dir := filepath.Join(root, "a", "b")
	_, err := restore(data, dir)
	require.ErrorContains(t, err, want)
	require.Equal(t, []string{root, filepath.Join(root, "a"), dir}, tree(t, root), "nothing is left")
}

func TestDamagedSnapshots(t *testing.T) {
	good, _ := newOperator(t).create()
	other, _ := newOperator(t).create()
	wrongSum := slices.Clone(good)
	wrongSum[len(wrongSum)-8] ^= 1
	for name, tt := range map[string]struct {
		data []byte
		want string
	}{
		"nothing":             {nil, "EOF"},
		"text":                {[]byte("hello"), "EOF"},
		"cut off":             {good[:len(good)/2], "unexpected EOF"},
		"end cut off":         {good[:len(good)-1], "unexpected EOF"},
		"a checksum is wrong": {wrongSum, "checksum"},
		"more behind":         {append(slices.Clone(good), other...), "behind its end"},
	} {
		t.Run(name, func(t *testing.T) { refuses(t, tt.data, tt.want) })
	}
	_, err := Restore(context.Background(), bytes.NewReader(good), t.TempDir(), Limits{Files: 1000, Bytes: 10}, discard)
	require.ErrorIs(t, err, ErrBad)
}

// Somebody may send a snapshot with files that lead out of the directory or replace keys, or with a manifest that is
// wrong.
func TestBadSnapshots(t *testing.T) {
	good, _ := newOperator(t).create()
	file := func(name string) func(*archive) { return func(a *archive) { a.add(tar.Header{Name: name}, "x") } }
	special := func(h tar.Header) func(*archive) { return func(a *archive) { a.add(h, "") } }
	states := func(change func(*manifest)) func(*archive) { return func(a *archive) { a.state(change) } }
	const foreign, irregular = "nothing that a snapshot has", "not a regular file"
	for name, tt := range map[string]struct {
		change func(*archive)
		want   string
	}{
		"no manifest": {func(a *archive) { a.headers = a.headers[1:] }, "does not begin with"},
		"a bad manifest": {func(a *archive) {
			a.content[manifestName] = bytes.Repeat([]byte{'['}, int(a.headers[0].Size))
		}, manifestName},
		"no ledger": {(*archive).removeLedger, "nothing to give"},

		"out of the directory": {file("../../evil"), foreign},
		"out through ledger":   {file("ledger/../../evil"), foreign},
		"an absolute path":     {file("/tmp/evil"), foreign},
		"a key":                {file("consensus/config/priv_validator_key.json"), foreign},
		"an operator's key":    {file(OperatorKeyFile), foreign},
		"a sign state":         {file("consensus/data/subblock_sign_state"), foreign},
		"a vote state":         {file("consensus/data/priv_validator_state.json"), foreign},
		"a write-ahead log":    {file("consensus/data/cs.wal/wal"), foreign},
		"a link":               {special(tar.Header{Name: "messages/link", Typeflag: tar.TypeSymlink, Linkname: "/etc"}), irregular},
		"a hard link":          {special(tar.Header{Name: "messages/link", Typeflag: tar.TypeLink, Linkname: "ledger"}), irregular},
		"a directory":          {special(tar.Header{Name: "messages/dir/", Typeflag: tar.TypeDir}), irregular},
		"a file twice":         {func(a *archive) { a.add(tar.Header{Name: "messages/chain-901/db"}, "messages/chain-901/db") }, "file exists"},

		"fewer files than said": {states(func(m *manifest) { m.Files++ }), "it says"},
		"more files than said":  {states(func(m *manifest) { m.Files-- }), "more than"},
		"more bytes than said":  {states(func(m *manifest) { m.Bytes-- }), "more than"},
		"too many bytes":        {states(func(m *manifest) { m.Bytes = DefaultLimits.Bytes + 1 }), "at most"},
		"too many files":        {states(func(m *manifest) { m.Files = DefaultLimits.Files + 1 }), "at most"},
		"less than nothing":     {states(func(m *manifest) { m.Bytes = -1 }), "at most"},
		"another version":       {states(func(m *manifest) { m.Version++ }), "version"},
		"another height":        {states(func(m *manifest) { m.Position.Height++ }), "it says it ends"},
		"another block":         {states(func(m *manifest) { m.Position.BlockHash[0]++ }), "it says it ends"},
	} {
		t.Run(name, func(t *testing.T) {
			a := openArchive(t, good)
			tt.change(a)
			refuses(t, a.pack(), tt.want)
		})
	}
}
