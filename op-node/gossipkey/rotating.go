package gossipkey

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io/fs"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/ethclient"
	"github.com/ethereum/go-ethereum/log"

	"github.com/ethereum-optimism/optimism/op-node/p2p"
	"github.com/ethereum-optimism/optimism/op-service/clock"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/keys"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/remotekey"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/keyfile"
)

const (
	// switchAfter is how long the old key signs after L1 has named the new one. Replicas read L1's signer every
	// ten minutes, some blocks behind the head. Until then they accept only the old key, and then both for three
	// hours, or until they see the new one. So all operators switch together, by the time of L1's block.
	switchAfter = 15 * time.Minute

	pollEvery   = 5 * time.Second
	pollTimeout = 20 * time.Second

	maxKeyFileBytes = 1 << 16
)

// Rotating signs a chain's gossiped blocks, and changes its key without a restart. It begins with the key in a
// file, and switches to the one in that file or in <file>.next when replicas have learnt it from L1.
type Rotating struct {
	path     string
	password keyfile.Password
	clock    clock.Clock

	// Only Run uses these, after Open.
	files     map[string]keyFile
	confirmed time.Time // when L1 was last seen to name the key in use

	mu       sync.Mutex
	offered  map[common.Address]keys.Key // the keys in the files
	current  keys.Key
	next     keys.Key // named by L1; nil if no switch is planned
	switchAt time.Time
	compared bool // with L1, since the start
}

// keyFile remembers what a file gave, as opening a protected key takes a second and 256 MB.
type keyFile struct {
	content []byte
	key     keys.Key
	err     error
}

// Open reads the key files. Errors: those of keyfile.Read.
func Open(path string, password keyfile.Password, clk clock.Clock) (*Rotating, error) {
	r := &Rotating{path: path, password: password, clock: clk, files: map[string]keyFile{}}
	if err := r.readFiles(); err != nil {
		return nil, err
	}
	r.current = r.files[path].key
	return r, nil
}

// SetupSigner implements p2p.SignerSetup.
func (r *Rotating) SetupSigner(context.Context) (p2p.Signer, error) { return r, nil }

// SignBlockV1 implements p2p.Signer.
func (r *Rotating) SignBlockV1(_ context.Context, chain eth.ChainID, payload common.Hash) (eth.Bytes65, error) {
	current, _ := r.Keys()
	signature, err := current.Sign(remotekey.BlockMessage(chain, payload))
	if err != nil {
		return eth.Bytes65{}, err
	}
	return eth.Bytes65(signature), nil
}

// Close implements p2p.Signer. The keys stay, for the chain's next virtual node.
func (r *Rotating) Close() error { return nil }

// Keys returns the key that signs now, and the one that is planned to follow it.
func (r *Rotating) Keys() (current, next keys.Key) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.next != nil && !r.clock.Now().Before(r.switchAt) {
		r.current = r.next
		r.next = nil
	}
	return r.current, r.next
}

// Outgoing returns the key in use, if it is about to be replaced, or may be (op-node/patches).
func (r *Rotating) Outgoing() (common.Address, bool) {
	current, _ := r.Keys()
	r.mu.Lock()
	defer r.mu.Unlock()
	return current.Address(), r.next != nil || !r.compared && len(r.offered) > 1
}

func (r *Rotating) plan(next keys.Key, at time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.next = next
	r.switchAt = at
	r.compared = true
}

// inFiles returns the keys that the files had last. The map is never changed.
func (r *Rotating) inFiles() map[common.Address]keys.Key {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.offered
}

// readFiles offers the keys of the files that can be read.
func (r *Rotating) readFiles() error {
	// In this order, a key is not missed while its file is renamed.
	next := r.read(r.path + ".next")
	main := r.read(r.path)
	if errors.Is(next.err, fs.ErrNotExist) {
		next.err = nil
	}
	offered := map[common.Address]keys.Key{}
	for _, f := range []keyFile{main, next} {
		if f.key != nil {
			offered[f.key.Address()] = f.key
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.offered = offered
	for _, key := range []*keys.Key{&r.current, &r.next} { // it may have moved to a signer, or to another one
		if *key != nil {
			*key = cmp.Or(offered[(*key).Address()], *key)
		}
	}
	return errors.Join(main.err, next.err)
}

func (r *Rotating) read(path string) keyFile {
	content, err := input.File(path, maxKeyFileBytes)
	if err != nil {
		return keyFile{err: err}
	}
	f, ok := r.files[path]
	if !ok || !bytes.Equal(content, f.content) {
		f.content = content
		f.key, f.err = remotekey.Read(path, r.password)
		r.files[path] = f
	}
	return f
}

// Run follows the files and L1 until ctx ends. It dials L1 only while a file has another key than the one in use.
func (r *Rotating) Run(ctx context.Context, l1 string, systemConfig common.Address, l log.Logger) {
	r.Follow(ctx, func(context.Context) string { return l1 }, systemConfig, l)
}

// Follow is Run for an L1 whose URL may change.
func (r *Rotating) Follow(ctx context.Context, l1 func(context.Context) string, systemConfig common.Address, l log.Logger) {
	for wait := time.Duration(0); r.clock.SleepCtx(ctx, wait) == nil; wait = pollEvery {
		if err := r.poll(ctx, l1(ctx), systemConfig, l); err != nil && ctx.Err() == nil {
			l.Warn("Gossip key cannot be rotated while L1 does not answer", "err", err)
		}
	}
}

func (r *Rotating) poll(ctx context.Context, url string, systemConfig common.Address, l log.Logger) error {
	before := r.inFiles()
	if err := r.readFiles(); err != nil {
		l.Warn("Gossip key file is ignored until it is corrected", "err", err)
	}
	current, next := r.Keys()
	rotates := next != nil
	for a := range r.inFiles() {
		if before[a] == nil {
			l.Info("Read a new gossip key", "address", a)
		}
		rotates = rotates || a != current.Address()
	}
	if !rotates {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	l1, err := ethclient.DialContext(ctx, url)
	if err != nil {
		return err
	}
	defer l1.Close()
	return r.follow(ctx, l1, systemConfig, l)
}

// follow plans the switch to the key that L1 names, or calls it off.
func (r *Rotating) follow(ctx context.Context, l1 *ethclient.Client, systemConfig common.Address, l log.Logger) error {
	named, err := OnL1(ctx, l1, systemConfig)
	if err != nil {
		return err
	}
	now := r.clock.Now()
	current, next := r.Keys()
	if next != nil && named == next.Address() {
		return nil
	}
	key := r.inFiles()[named]
	if named == current.Address() {
		r.confirmed, key = now, nil
	}
	if key == nil { // Check reports a key that no file has
		r.plan(nil, now)
		return nil
	}
	_, changed, err := changedSince(ctx, l1, systemConfig, now.Add(-switchAfter))
	switch {
	case err != nil:
		l.Warn("L1 does not say when the gossip key changed: counting from now", "err", err)
		changed = now
	case changed.IsZero(): // long ago, unless L1's logs lag behind its state
		changed = r.confirmed
	}
	at := changed.Add(switchAfter)
	r.plan(key, at)
	l.Info("Switching to the gossip key that L1 names", "address", named, "in", max(0, at.Sub(now)).Round(time.Second))
	return nil
}
