package gossip

import (
	"errors"

	"github.com/cometbft/cometbft/p2p"
)

// Kind of a message, as spec/consensus.md numbers it.
type Kind byte

// The kinds. Those up to lastUnframed exist in protocol version 1.
const (
	Bundle Kind = iota
	Change
	Greeting
	Cancel
	Envelope
	Announcement
	Amendment
	Submission
	HandOver
	Claim
	Sighting
	Throttle
	Direct
	Shares
	Heartbeat
	RelayedThrottle
	Measure
	Quotes
	Forecast
	Sketch
	Clients

	lastUnframed = Envelope
)

// Errors of handlers. All others count as a fault of the peer, and many faults end its connection.
var (
	ErrKnown   = errors.New("known already")
	ErrNotNow  = errors.New("not now") // the peer is not at fault
	ErrGarbage = errors.New("garbage") // no honest node passes this on: the peer is disconnected at once
)

// Row says what a node does with one kind. Messages of a kind without a row are dropped, and none is sent.
type Row struct {
	Kind Kind
	// Handle returns nil if the message is new and valid.
	Handle func(from p2p.Peer, data []byte) error
	// Urgent sees each message before the limits and the queue do, and says whether it has handled it. Optional.
	Urgent func(from p2p.Peer, data []byte) (handled bool, _ error)
	// MaxBytes bounds the content, below Limits.Bytes. A longer one is garbage. Optional.
	MaxBytes int
	// Apart counts the kind in a second allowance of each peer, so that it cannot use up that of the other kinds.
	Apart bool
	// Inline calls Handle in the goroutine that also reads the peer's votes. Otherwise messages wait in one queue.
	Inline bool
	// Flooded passes a message on to the other peers if Handle returns nil, and handles no copy of it.
	Flooded bool
	// Onward narrows down the peers to which Flooded passes a message on. Optional.
	Onward func(id p2p.ID) bool
	// Public lets followers see the kind. It must not tell of anything that waits to be ordered.
	Public bool
	// To narrows down the peers that get the kind. Optional.
	To func(id p2p.ID) bool
	// Welcome returns the messages for a peer that connects: it may have missed them. Optional.
	Welcome func() [][]byte
	// Repeated has an operator's node send its Welcome to all peers, every repeatEvery.
	Repeated bool
}

// Content makes the Handle of a kind whose sender does not matter.
func Content(take func(data []byte) error) func(p2p.Peer, []byte) error {
	return func(_ p2p.Peer, data []byte) error { return take(data) }
}

// Limits bound what peers may send. cometbft.GossipLimits explains them.
type Limits struct {
	Bytes          int
	MessagesPerSec float64
	BytesPerSec    float64
	Queue          int
	Seen           int
	Faults         int
}

// Outcomes of a message, as metrics name them.
const (
	Taken     = "taken"
	Known     = "known"
	Limited   = "limited"
	QueueFull = "queueFull"
	Refused   = "refused"
	Fault     = "fault"
	Unsent    = "unsent"
	CutOff    = "cutOff"
)
