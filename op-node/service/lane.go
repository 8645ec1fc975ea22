package service

import (
	"crypto/ecdsa"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"path/filepath"

	"github.com/ethereum/go-ethereum/crypto"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/durable"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/envelope"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/keyfile"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane/keygen"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// openLane makes the lane of encrypted bundles. It is there also while they are off: the set may have started them.
func (sh *shared) openLane(known func([]bundlepool.Sent) []bundlepool.Known) (err error) {
	cfg := lane.Config{
		Enabled: sh.cfg.Encrypted, Chains: sh.cfg.Chains, Bundles: sh.pool, Known: known, Watcher: sh.feed, Count: sh.metrics.Envelope, Log: sh.log,
	}
	cfg.AtRisk = func(chain sequence.ChainID) error { return sh.core.AtRisk(chain, math.MaxUint64) }
	alone := sh.cfg.Rotation == config.Solo
	if !alone {
		cfg.Set, cfg.Operator = sh.cfg.Agreement.Operators.ID(), sh.cfg.Agreement.Operator()
		cfg.EncryptionKey = sh.cfg.Agreement.EncryptionKey
	} else if cfg.Key, err = soloKey(filepath.Join(sh.cfg.DataDir, "encryption.key"), cfg.Enabled); err != nil {
		return fmt.Errorf("the key for encrypted bundles (delete its file to get a new one): %w", err)
	}
	sh.envelopes = durable.NewJournal[lane.Note](filepath.Join(sh.cfg.DataDir, "envelopes"), envelopeNoteBytes)
	sh.closers = append(sh.closers, sh.envelopes.Close)
	cfg.Ended = func(n lane.Note) { sh.savedForSender("envelopes", sh.envelopes.Add(n)) }
	sh.lane = lane.New(cfg)
	if err := sh.envelopes.Read(sh.lane.Recall); err != nil {
		return fmt.Errorf("reading what became of encrypted bundles (move the file away to start without it): %w", err)
	}
	if alone && cfg.Key != nil {
		sh.lane.SetOperators([]keygen.Member{{Address: crypto.PubkeyToAddress(cfg.Key.PublicKey), Power: 1}})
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
	sh *shared
}

func (l sharingLane) Add(data []byte) (*envelope.Header, error) {
	h, err := l.Lane.Add(data)
	if err != nil {
		return h, err
	}
	defer func() {
		l.sh.savedForSender("envelopes", errors.Join(l.sh.envelopes.Add(lane.Accepted(h)), l.sh.envelopes.Sync()))
	}()
	if l.sh.comet == nil {
		return h, nil
	}
	if err := l.sh.comet.BroadcastEnvelope(data); err != nil { // this operator still lists it in its turn
		l.sh.metrics.BundleNotShared()
		l.sh.log.Warn("Encrypted bundle is not passed on to the other operators", "bundle", h.Bundle, "err", err)
	}
	return h, nil
}
