package handover

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/log"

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
	idFile       = "handover-id.json"       // by the node: the ID of the only hand-over that is not void
	overrideFile = "handover-override.json" // by the command: a Permit, which the node removes when it starts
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

type expectation struct {
	ID string `json:"id"`
}

// drawID voids every hand-over so far.
func (d Dir) drawID() error { return d.write(idFile, expectation{rand.Text()}) }

// expectedID is empty until the first void.
func (d Dir) expectedID() (string, error) {
	expected, err := read[expectation](d, idFile)
	if expected == nil {
		return "", err
	}
	return expected.ID, nil
}

// Begin makes the node a part of the set, from its next start on. It must not have its ledger open.
// A set begins with an empty ledger, so the node's own is kept under another name.
func (d Dir) Begin(h *Handover) error {
	kept := d.path(fmt.Sprintf("%s-before-%x", ledgerDir, h.Set[:4]))
	if err := os.Rename(d.path(ledgerDir), kept); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := disk.SyncDir(string(d)); err != nil {
		return err
	}
	return d.write(begunFile, h)
}

// Leave forgets a completed switch, so that the node may sequence alone again.
func (d Dir) Leave() error {
	begun, err := read[Handover](d, begunFile)
	if err != nil {
		return err
	}
	if begun == nil { // it may have joined by a snapshot
		votes, _, err := d.lastVotes()
		if len(votes) == 0 {
			return err
		}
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
	votes, some, err := d.lastVotes()
	switch {
	case err != nil:
		return 0, err
	case !some:
		return Followed, nil
	case len(votes) == 0:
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

// lastVotes returns the agreement on the ledger's newest slot, which is empty if the node made it alone, and whether it has a slot.
func (d Dir) lastVotes() (votes []byte, some bool, err error) {
	if _, err := os.Stat(d.path(ledgerDir)); errors.Is(err, fs.ErrNotExist) {
		return nil, false, nil
	}
	led, err := ledger.OpenReadOnly(d.path(ledgerDir), log.NewLogger(log.DiscardHandler()))
	if errors.Is(err, ledger.ErrNotFound) {
		return nil, false, nil
	}
	if err != nil {
		return nil, false, err
	}
	defer led.Close()
	if _, _, some := led.Last(); !some {
		return nil, false, nil
	}
	votes, err = led.Agreement()
	return votes, true, err
}
