package bundlepool

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"flag"
	"fmt"
	"math/big"
	"math/rand"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/accounts"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/rlp"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

var (
	recordRuns  = flag.Bool("record", false, "TestRecordedRuns writes its digests anew")
	transcripts = flag.String("transcripts", "", "a directory to which TestRecordedRuns writes each run in full")
)

const (
	recordedRuns = 20
	recordedFile = "testdata/runs.txt"
)

// Drawn operations and crashes give the statuses, pending work and files whose digests are recorded. To see what a change does to
// them, compare the output of -args -transcripts <directory> before and after. If that is intended, run with -args -record.
func TestRecordedRuns(t *testing.T) {
	t.Parallel()
	if *recordRuns {
		var lines []string
		for seed := range int64(recordedRuns) {
			lines = append(lines, runDigest(t, seed))
		}
		require.NoError(t, os.WriteFile(recordedFile, []byte(strings.Join(lines, "\n")+"\n"), 0o600))
		return
	}
	recorded := strings.Fields(string(must(os.ReadFile(recordedFile))))
	for _, seed := range testflags.Seeds(recordedRuns) {
		seed %= recordedRuns
		require.Equal(t, recorded[seed], runDigest(t, seed), "seed %d", seed)
	}
}

func runDigest(t *testing.T, seed int64) string {
	r := &drawnRun{
		t: t, rng: rand.New(rand.NewSource(seed)), dir: t.TempDir(), slot: now, shared: seed%2 == 0,
		measures: map[common.Hash]*fees.Measure{},
	}
	r.file = filepath.Join(r.dir, "bundles")
	r.cfg = Config{MaxRecent: 1 + r.rng.Intn(12), MaxBundles: 4 + r.rng.Intn(12), Retention: 40, UndoneRetention: 60}
	r.start()
	r.runSlot()
	for range 150 {
		r.act()
		r.observe()
	}
	text := []byte(strings.ReplaceAll(r.out.String(), r.dir, ""))
	if *transcripts != "" {
		require.NoError(t, os.WriteFile(filepath.Join(*transcripts, fmt.Sprint(seed)), text, 0o600))
	}
	return fmt.Sprintf("%x", sha256.Sum256(text))
}

// drawnRun drives a pool through its exported methods, and writes down all that it answers.
type drawnRun struct {
	t         *testing.T
	rng       *rand.Rand
	cfg       Config
	shared    bool // the set agrees on endings
	dir, file string
	out       strings.Builder

	pool     *Pool
	slot     sequence.Slot
	height   uint64
	sent     []*sequence.Bundle
	measures map[common.Hash]*fees.Measure
	away     bool // the archive cannot be read
}

func (r *drawnRun) note(what string, values ...any) {
	for i, v := range values {
		if err, ok := v.(error); ok {
			values[i] = err.Error()
		}
	}
	fmt.Fprintf(&r.out, "%s %s\n", what, must(json.Marshal(values)))
}

func (r *drawnRun) start() {
	r.restoreArchive()
	r.pool = intentPool(r.cfg)
	r.pool.SetProtocol(protocol.V3)
	if r.shared {
		r.pool.ShareEndings()
	}
	require.NoError(r.t, r.pool.Load(r.file))
}

func (r *drawnRun) draw() *sequence.Bundle {
	nonce, expiry := uint64(r.rng.Intn(40)), r.slot+sequence.Slot(r.rng.Intn(30))
	tip := big.NewInt(1 + r.rng.Int63n(1000))
	var b *sequence.Bundle
	switch r.rng.Intn(8) {
	case 0, 1:
		tx := &types.DynamicFeeTx{Nonce: nonce, To: &common.Address{1}, Gas: 21000, GasTipCap: tip, GasFeeCap: tip}
		b = WalletTxBundle(chainA, sign("alice", chainA, tx), expiry)
		if r.rng.Intn(2) == 0 {
			r.measures[b.Hash()] = fees.Alone(fees.Measured{})
		}
	case 2:
		b = intended(r.t, int64(nonce), func(in *intent.Intent) { in.Deadline = uint64(expiry) }, "alice")
	case 3, 4:
		b = bundle(expiry, transfer("bob", chainA, nonce), relayStep(chainC))
	default:
		b = bundle(expiry, transfer("carol", chainA, nonce), transfer("alice", chainB, uint64(r.rng.Intn(40))))
	}
	r.sent = append(r.sent, b)
	return b
}

func (r *drawnRun) send(b *sequence.Bundle) {
	measure := r.measures[b.Hash()]
	if r.rng.Intn(3) == 0 {
		r.note("gossip", r.pool.TakeMeasured(sequence.Submission{Height: r.height, Bundle: b}, measure))
		return
	}
	hash, err := r.pool.AddMeasured(b, measure)
	r.note("send", hash, err)
}

func (r *drawnRun) runSlot() {
	r.slot++
	r.pool.Advance(r.slot)
	for range 1 + r.rng.Intn(3) {
		r.send(r.draw())
	}
	for _, e := range r.pool.Pending(r.slot) {
		o := executed(e, r.slot, uint64(r.slot-now), fmt.Sprint(r.rng.Int()))
		switch r.rng.Intn(8) {
		case 0:
			o = failed(Fail, "reverted")
		case 1, 2:
			o = failed(Retry, "the block is full")
		case 3:
			o.Result.Items[0].GasUsed = 0 // its result comes later
		}
		r.note("outcome", r.pool.Done(e.Hash, o))
	}
	r.height++
	endings := r.pool.Endings(Listing{Omit: func(common.Hash) bool { return false }, Most: 2, Bytes: 1 << 10})
	r.note("count", r.pool.Count(&sequence.Subblock{Slot: r.slot, Endings: endings}, Turn{Height: r.height, Power: 1, Total: 1, Own: true}))
	r.note("save", r.pool.Save(r.file))
	r.pool.Announce()
}

func (r *drawnRun) act() {
	b := r.sent[r.rng.Intn(len(r.sent))]
	st, _ := r.pool.Status(b.Hash())
	chain := modelChains[r.rng.Intn(len(modelChains))]
	number := uint64(max(1, int(r.slot-now)-r.rng.Intn(12)))
	switch r.rng.Intn(36) {
	case 0, 1:
		again, undone := r.pool.Replaced(chain, number)
		r.note("reorg", again, undone)
	case 2, 3, 4:
		r.pool.Settled(chain, number)
		r.pool.Latest(chain, number+1)
	case 5:
		r.pool.Confirm(chain, number, nil)
	case 6:
		r.confirm(chain, number)
	case 7:
		r.send(b)
	case 8:
		r.note("fill", r.pool.Reserved(chain, now+sequence.Slot(number)))
	case 9, 10:
		for _, it := range st.Items {
			r.pool.Results(map[common.Hash]Ran{it.TxHash: {GasUsed: 7, Status: 1}})
		}
	case 11:
		if b.Intent() == nil && !b.Items[len(b.Items)-1].Relay() {
			r.note("agreed", r.pool.Agreed(slotWith(b, number), nil))
		}
	case 12:
		fresh := r.draw()
		r.send(fresh)
		signature := must(crypto.Sign(accounts.TextHash([]byte(CancelText(fresh.Hash()))), key("alice")))
		r.note("cancel", r.pool.Cancel(fresh.Hash(), signature), r.pool.Sync(r.file))
	case 13:
		for _, e := range r.pool.Pending(r.slot) {
			if IsWalletTx(e.Bundle) && r.measures[e.Hash] == nil {
				r.measures[e.Hash] = fees.Alone(fees.Measured{})
				r.pool.AttachMeasure(e.Hash, r.measures[e.Hash])
			}
		}
	case 14:
		r.note("snapshot", sha256.Sum256(r.pool.Snapshot()))
	case 15:
		r.note("crash without a save")
		r.start()
	case 16:
		r.crashInSync()
	case 17:
		r.crashInSave(chain, number)
	case 18:
		r.away = r.away || os.Rename(r.file+archiveSuffix, r.file+".away") == nil
		r.note("archive away", r.away)
	case 19, 20, 21, 22:
		r.restoreArchive()
	default:
		r.runSlot()
	}
}

// confirm finds all bundles in a block, and on the branch that ends in it.
func (r *drawnRun) confirm(chain sequence.ChainID, number uint64) {
	statuses := map[common.Hash]uint64{}
	for _, b := range r.sent {
		st, _ := r.pool.Status(b.Hash())
		for _, it := range st.Items {
			statuses[it.TxHash] = it.Status
		}
	}
	r.pool.Confirm(chain, number, statuses)
	r.pool.ConfirmedIn(chain, eth.BlockID{Hash: common.Hash{1}, Number: number})
}

func (r *drawnRun) restoreArchive() {
	if r.away {
		require.NoError(r.t, os.RemoveAll(r.file+archiveSuffix)) // Save may have made another
		require.NoError(r.t, os.Rename(r.file+".away", r.file+archiveSuffix))
		r.away = false
	}
}

// crashInSync tears the last change of the file.
func (r *drawnRun) crashInSync() {
	before := must(os.ReadFile(r.file))
	r.send(r.draw())
	r.note("crash in a sync", r.pool.Sync(r.file))
	after := must(os.ReadFile(r.file))
	if change, appended := strings.CutPrefix(string(after), string(before)); appended && change != "" {
		require.NoError(r.t, os.Truncate(r.file, int64(len(before)+r.rng.Intn(len(change)))))
	}
	r.start()
}

// crashInSave leaves the pages of a reorg on the disk, after the file has got their bundles.
func (r *drawnRun) crashInSave(chain sequence.ChainID, number uint64) {
	r.pool.Replaced(chain, number)
	r.note("crash in a save", r.pool.Sync(r.file))
	r.start()
}

func (r *drawnRun) observe() {
	p := r.pool
	r.note("stats", p.Stats(), p.Slot(), p.Earliest())
	for _, e := range p.Pending(r.slot) {
		r.note("pending", e.Hash, e.Arrival, e.Measure() != nil, p.Reorged(e))
	}
	for _, chain := range modelChains {
		r.note("chain", p.Unsettled(chain), p.Unconfirmed(chain, 0, func(id eth.BlockID) bool { return id.Number%2 == 0 }))
		r.note("kept back", p.Reserved(chain, r.slot+1), p.Dropped(chain))
	}
	for _, b := range r.sent {
		st, err := p.Status(b.Hash())
		r.note("status", st, err)
	}
	r.noteFile()
	for _, path := range must(filepath.Glob(r.file + archiveSuffix + "/*")) {
		r.notePage(path)
	}
}

// noteFile writes down each frame of the pool's file. It sorts the lists that the pool writes in the order of a map.
func (r *drawnRun) noteFile() {
	data := must(os.ReadFile(r.file))
	_, rest, sum, ok := frameKey(nil).cut(data[len(magic5):])
	require.True(r.t, ok)
	digest := sha256.New()
	digest.Write(data[:len(data)-len(rest)])
	for {
		var body []byte
		if body, rest, _, ok = frameKey(sum).cut(rest); !ok {
			break
		}
		var c change
		require.NoError(r.t, rlp.DecodeBytes(body, &c))
		slices.SortFunc(c.Settled, func(a, b settledRecord) int { return cmp.Compare(a.Chain, b.Chain) })
		slices.SortFunc(c.Bundles, func(a, b storedRecord) int { return cmp.Compare(a.Arrival, b.Arrival) })
		slices.SortFunc(c.Withdrawn, func(a, b withdrawnRecord) int { return a.Hash.Cmp(b.Hash) })
		slices.SortFunc(c.NotWithdrawn, common.Hash.Cmp)
		slices.Sort(c.Removed)
		require.NoError(r.t, rlp.Encode(digest, &c))
	}
	r.note("file", len(data), digest.Sum(nil))
}

// notePage is noteFile for a page.
func (r *drawnRun) notePage(path string) {
	data := must(os.ReadFile(path))
	body, records, _, ok := frameKey(nil).cut(data[len(pageMagic):])
	require.True(r.t, ok)
	var index pageIndex
	require.NoError(r.t, rlp.DecodeBytes(body, &index))
	slices.SortFunc(index.Confirmed, func(a, b confirmedRecord) int { return cmp.Compare(a.Chain, b.Chain) })
	r.note("page", path, len(data), crypto.Keccak256Hash(must(rlp.EncodeToBytes(&index)), records))
}
