package handover

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/log"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/durable"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
)

// Dir is the shared sequencer's data directory. Each of these files has one writer: the node, or its operator's command.
type Dir string

const (
	stopFile     = "handover-stop.json"     // by the command: a request
	lastFile     = "handover-last.json"     // by the node: its answer
	receivedFile = "handover-received.json" // by the command: a Handover
	begunFile    = "handover-begun.json"    // by the node: the Handover with which it has joined the set
	ledgerDir    = "ledger"
)

// request asks the node to stop. An answer repeats its ID, so that the answer to an abandoned request is never handed out.
type request struct {
	ID string `json:"id"`
}

type answer struct {
	request
	Blocks Blocks `json:"blocks"`
}

func (d Dir) path(name string) string { return filepath.Join(string(d), name) }

// read returns nil if there is no such file.
func read[T any](d Dir, name string) (*T, error) {
	data, err := os.ReadFile(d.path(name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	value := new(T)
	if err := json.Unmarshal(data, value); err != nil {
		return nil, fmt.Errorf("%s is damaged: %w", d.path(name), err)
	}
	return value, nil
}

func (d Dir) write(name string, value any) error {
	data, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return durable.Replace(durable.OS{}, d.path(name), append(data, '\n'))
}

func (d Dir) remove(names ...string) error {
	for _, name := range names {
		if err := os.Remove(d.path(name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return durable.OS{}.SyncDir(string(d))
}

// RequestStop asks a solo operator's node to begin no further slot.
func (d Dir) RequestStop() error { return d.write(stopFile, request{rand.Text()}) }

// StopRequested says whether such a request stands.
func (d Dir) StopRequested() (bool, error) {
	asked, err := read[request](d, stopFile)
	return asked != nil, err
}

// Withdraw lets the node sequence alone again. No node must go on from its last blocks.
func (d Dir) Withdraw() error { return d.remove(receivedFile, stopFile) }

// Last returns the blocks after which the node has stopped. They are nil until it has answered the standing request.
func (d Dir) Last() (Blocks, error) {
	asked, err := read[request](d, stopFile)
	if asked == nil {
		return nil, err
	}
	answered, err := read[answer](d, lastFile)
	if answered == nil || answered.request != *asked {
		return nil, err
	}
	return answered.Blocks, nil
}

// Receive gives a node the blocks at which it is to join the set.
func (d Dir) Receive(h *Handover) error { return d.write(receivedFile, h) }

// Received is nil until then.
func (d Dir) Received() (*Handover, error) { return read[Handover](d, receivedFile) }

// Discard forgets a Handover that is out of date.
func (d Dir) Discard() error { return d.remove(receivedFile) }

// Begin makes the node a part of the set, from its next start on. It must not have its ledger open.
// A set begins with an empty ledger, so the node's own is kept under another name.
func (d Dir) Begin(h *Handover) error {
	kept := d.path(fmt.Sprintf("%s-before-%x", ledgerDir, h.Set[:4]))
	if err := os.Rename(d.path(ledgerDir), kept); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := (durable.OS{}).SyncDir(string(d)); err != nil {
		return err
	}
	return d.write(begunFile, h)
}

// Leave forgets a completed switch, so that the node may sequence alone again.
func (d Dir) Leave() error {
	begun, err := read[Handover](d, begunFile)
	if begun == nil {
		return err
	}
	if err := d.remove(stopFile, lastFile, receivedFile); err != nil {
		return err
	}
	return d.remove(begunFile)
}

// Past is what a node has done so far.
type Past int

const (
	// Followed: it has made no blocks, or only in another set.
	Followed Past = iota
	// SequencedAlone: its ledger ends with a slot that it made alone.
	SequencedAlone
	// Joined: it has taken over, or has the set's slots from a snapshot.
	Joined
)

// Past tells it with regard to one set. The node may be running.
func (d Dir) Past(set common.Hash) (Past, error) {
	begun, err := read[Handover](d, begunFile)
	if err != nil {
		return 0, err
	}
	if begun != nil && begun.Set == set {
		return Joined, nil
	}
	if _, err := os.Stat(d.path(ledgerDir)); errors.Is(err, fs.ErrNotExist) {
		return Followed, nil
	}
	led, err := ledger.OpenReadOnly(d.path(ledgerDir), log.NewLogger(log.DiscardHandler()))
	if errors.Is(err, ledger.ErrNotFound) {
		return Followed, nil
	}
	if err != nil {
		return 0, err
	}
	defer led.Close()
	return pastOf(led, set)
}

func pastOf(led *ledger.Ledger, set common.Hash) (Past, error) {
	if _, _, some := led.Last(); !some {
		return Followed, nil
	}
	votes, err := led.Agreement()
	if err != nil {
		return 0, err
	}
	if len(votes) == 0 {
		return SequencedAlone, nil
	}
	agreement, err := cometbft.DecodeAgreement(votes)
	if err != nil {
		return 0, err
	}
	if agreement.Set.ID() == set {
		return Joined, nil
	}
	return Followed, nil
}
