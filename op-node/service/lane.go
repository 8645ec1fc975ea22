package service

import (
	"crypto/ecdsa"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/ethereum/go-ethereum/crypto"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/cadence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/durable"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/envelope"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/keyfile"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane/keygen"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// openLane makes the lane of encrypted bundles. It is there also while they are off: the set may have started them.
func (b *bundleStore) openLane(cadences cadence.Chains, known func([]bundlepool.Sent) []bundlepool.Known, atRisk func(sequence.ChainID) error) (err error) {
	cfg := lane.Config{
		Enabled: b.cfg.Encrypted, Chains: b.cfg.Chains, Bundles: b.pool, Known: known, Watcher: b.feed, Count: b.metrics.Envelope, Log: b.log,
		AtRisk: atRisk, Cadences: cadences,
	}
	alone := b.cfg.Rotation == config.Solo
	if !alone {
		cfg.Set, cfg.Operator = b.cfg.Agreement.Operators.ID(), b.cfg.Agreement.Operator()
		cfg.EncryptionKey = b.cfg.Agreement.EncryptionKey
	} else if cfg.Key, err = soloKey(filepath.Join(b.cfg.DataDir, "encryption.key"), cfg.Enabled); err != nil {
		return fmt.Errorf("the key for encrypted bundles (delete its file to get a new one): %w", err)
	}
	b.envelopes = durable.NewJournal[lane.Note](filepath.Join(b.cfg.DataDir, "envelopes"), envelopeNoteBytes)
	b.closers = append(b.closers, b.envelopes.Close)
	cfg.Ended = func(n lane.Note) { b.savedForSender("envelopes", b.envelopes.Add(n)) }
	b.lane = lane.New(cfg)
	if err := b.envelopes.Read(b.lane.Recall); err != nil {
		return fmt.Errorf("reading what became of encrypted bundles (move the file away to start without it): %w", err)
	}
	if alone && cfg.Key != nil {
		b.lane.SetOperators([]keygen.Member{{Address: crypto.PubkeyToAddress(cfg.Key.PublicKey), Power: 1}})
	}
	return nil
}

// envelopeNoteBytes holds the notes of some ten thousand envelopes.
const envelopeNoteBytes = 8 << 20

// soloKey returns what an operator that is alone has in place of an operator key, nil if there is none and none is needed.
func soloKey(path string, needed bool) (*ecdsa.PrivateKey, error) {
	key, err := keyfile.Read(path, "")
	switch {
	case !errors.Is(err, fs.ErrNotExist):
		return key, err
	case !needed:
		return nil, nil
	}
	if key, err = crypto.GenerateKey(); err != nil {
		return nil, err
	}
	data, err := keyfile.Encode(key, "", keyfile.Standard)
	if err != nil {
		return nil, err
	}
	return key, keyfile.Replace(path, data)
}

// sharingLane sends each envelope that it accepts to the other operators, and has a note of it on disk before its sender learns so.
type sharingLane struct {
	*lane.Lane
	store *bundleStore
	comet *cometbft.Rotation // nil if the operator is alone
}

func (l sharingLane) Add(data []byte) (*envelope.Header, error) {
	h, err := l.Lane.Add(data)
	if err != nil {
		return h, err
	}
	defer func() {
		l.store.savedForSender("envelopes", errors.Join(l.store.envelopes.Add(lane.Accepted(h)), l.store.envelopes.Sync()))
	}()
	if l.comet == nil {
		return h, nil
	}
	if err := l.comet.BroadcastEnvelope(data); err != nil { // this operator still lists it in its turn
		l.store.metrics.BundleNotShared()
		l.store.log.Warn("Encrypted bundle is not passed on to the other operators", "bundle", h.Bundle, "err", err)
	}
	return h, nil
}
