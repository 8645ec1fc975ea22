package setup

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/internal/card"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/durable"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

// record is what a run of init leaves for the next.
type record struct {
	Flags       map[string][]string `json:"flags"`
	Peers       []*card.Card        `json:"peers"`
	L1BlockTime uint64              `json:"l1BlockTime"`
	// Files are as the flags made them, before any edit: the text of settings, and the hash of copies.
	Files map[string]string `json:"files"`
}

// here stands for Layout.Config in flags, so that the directory can be moved.
const here = "$DIR/"

// readRecord returns an empty record if there is none.
func (l Layout) readRecord() (last record, _ error) {
	data, err := input.File(l.config(recordFile), maxFile)
	if errors.Is(err, fs.ErrNotExist) {
		return last, nil
	}
	if err != nil {
		return last, err
	}
	if err := json.Unmarshal(data, &last); err != nil {
		return last, fmt.Errorf("%s is damaged: %w: delete it, and give all flags again", l.config(recordFile), err)
	}
	return last, nil
}

// LastFlags are those that repeat the last run of init in this place, by name. There are none before the first.
func (l Layout) LastFlags() (map[string][]string, error) {
	last, err := l.readRecord()
	for _, values := range last.Flags {
		for i, v := range values {
			values[i] = strings.Replace(v, here, l.Config+"/", 1)
		}
	}
	return last.Flags, err
}

// writeRecord leaves the file to the caller: root must not take its flags from the units' user.
func (r *run) writeRecord(next record) error {
	next.Flags = map[string][]string{}
	for _, s := range r.flags() {
		next.Flags[s.flag] = append(next.Flags[s.flag], s.value)
	}
	data, err := json.MarshalIndent(next, "", "  ")
	if err != nil {
		return err
	}
	return durable.Replace(durable.OS{}, r.config(recordFile), append(data, '\n'))
}

// flags repeat this run. They name the copies of files once those exist, so that the originals can be deleted.
func (r *run) flags() (s settings) {
	source := func(original, copied string) string {
		if path, err := filepath.Abs(original); err == nil && r.exchanging() {
			return path
		}
		return here + copied
	}
	state := r.State
	if inside, ok := strings.CutPrefix(state, r.Config+"/"); ok {
		state = here + inside
	}
	s.set("state-dir", state)
	s.set("l1", r.L1)
	s.set("l1-beacon", r.Beacon)
	s.set("l1-block-time", r.L1BlockTime)
	s.set("from", source(r.From, filepath.Dir(rollupFile)))
	s.set("chains", r.chainList())
	s.set("port-offset", r.PortOffset)
	s.set("encrypted-bundles", r.Encrypted)
	if r.SyncChains != "" {
		s.set("sync-chains", r.SyncChains)
	}
	for _, l := range r.Listen {
		s.set("listen", l)
	}
	for _, c := range r.Chains {
		if c.Engine != "" {
			s.set("engine", c.name("%d=")+c.Engine)
			s.set("engine-jwt-secret", c.name("%d=")+source(c.JWT, c.name(clientJWTFile)))
		}
		if to := r.forward[c.ID]; to != "" {
			s.set("forward-to", c.name("%d=")+to)
		}
		if da, ok := r.altDA[c.ID]; ok {
			s.set("da-server", c.name("%d=")+da.server)
		}
		if c.Public != "" {
			s.set("engine-public", c.name("%d=")+c.Public)
		}
		if c.Enode != "" {
			s.set("engine-enode", c.name("%d=")+c.Enode)
		}
	}
	if r.Signers != "" && r.exchanging() { // later, the key files have them
		s.set("signers", source(r.Signers, ""))
	}
	if r.ForwardCA != "" {
		s.set("forward-ca", source(r.ForwardCA, forwardCAFile))
	}
	if r.Reth != "" {
		s.set("op-reth", r.Reth)
	}
	if r.follows() {
		s.set("follower", true)
	} else if r.Set != nil && !r.hidden() {
		s.set("host", r.Set.Host)
	}
	if r.Set != nil && r.Set.HandOver {
		s.set("hand-over", true)
	}
	if r.isSentry() {
		s.set("sentry", true)
	}
	for i := range r.sentries {
		s.set("behind", source(r.Set.Behind[i], fmt.Sprintf(sentryFile, i+1)))
	}
	if r.Gateway {
		s.set("gateway", true)
	}
	if r.KeepProofs {
		s.set("keep-proofs", true)
	}
	if r.NoChallenger {
		s.set("no-challenger", true)
	}
	s.list("tls", r.TLS)
	s.list("batcher-allow", r.BatcherAllow)
	if r.files.has(setFile) {
		s.set("operators", here+setFile)
	}
	return s
}
