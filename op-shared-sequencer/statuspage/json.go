package statuspage

import (
	"encoding/json"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
)

// The JSON that the page receives. Chain IDs are strings, because a JavaScript number may be too small
// for them. Times are Unix milliseconds, durations microseconds.

// slot is a slot over all chains.
type slot struct {
	Slot      uint64           `json:"slot"`
	Subblocks []*subblock      `json:"subblocks"`
	Blocks    map[string]block `json:"blocks"` // sealed ones, by chain
	// Absent has the chains without a block in the slot, with the reason if there is one.
	Absent map[string]string `json:"absent,omitempty"`
	// Again is how often its blocks were taken back and it was agreed on anew.
	Again    int              `json:"again,omitempty"`
	Sealed   bool             `json:"sealed"`
	Late     *int64           `json:"late,omitempty"`    // from its timestamp to the hand-over
	Overdue  bool             `json:"overdue,omitempty"` // it was late enough to be marked
	Costs    map[string]int64 `json:"costs,omitempty"`
	Executed int              `json:"executed"` // bundles
	Failed   int              `json:"failed"`

	version uint64
	encoded json.RawMessage
}

type block struct {
	Number uint64 `json:"number"`
	Hash   string `json:"hash"`
	Txs    int    `json:"txs"` // deposits included
	Gas    uint64 `json:"gas"`
}

type subblock struct {
	Height uint64         `json:"height,omitempty"`
	Index  uint64         `json:"index"`
	Hash   common.Hash    `json:"hash"`
	Last   bool           `json:"last"`
	Leader common.Address `json:"leader"`
	Led    bool           `json:"led"`
	Round  int            `json:"round,omitempty"`
	At     int64          `json:"at"`
	Steps  int            `json:"steps"`
	// Txs has the number of transactions of each chain in the slot.
	Txs map[string]int `json:"txs"`
	// Messages has the messages that its transactions executed. Unread says that they are not known,
	// because this operator had not run the subblock when it was committed.
	Messages []message `json:"messages,omitempty"`
	Unread   bool      `json:"unread,omitempty"`
	Bundles  []tried   `json:"bundles,omitempty"`
	Failed   int       `json:"failed,omitempty"` // bundles
	Listed   int       `json:"listed,omitempty"` // envelopes
}

// message stands for all messages from a slot of one chain to another chain: an arc on the page.
type message struct {
	From     string `json:"from"`
	FromSlot uint64 `json:"fromSlot"`
	To       string `json:"to"`
	Count    int    `json:"n"`
}

// tried is a bundle that a leader has executed, so it is public.
type tried struct {
	Hash   common.Hash `json:"hash"`
	Fate   string      `json:"fate"` // executed, or what became of it afterwards
	Reason string      `json:"reason,omitempty"`
	Chains []string    `json:"chains"`
	// Transaction is set for a wallet's, whose sender knows no other hash.
	Transaction common.Hash `json:"transaction,omitzero"`
	// Encrypted says that it got its place unread.
	Encrypted bool `json:"encrypted,omitempty"`
}

// bundle is one of the newest bundles.
type bundle struct {
	tried
	Slot uint64 `json:"slot"`

	version uint64
	final   bool // its fate does not change any more
}

type status struct {
	Starting   bool             `json:"starting"`
	Problems   []string         `json:"problems"`
	Chains     []chain          `json:"chains"`
	Pending    int              `json:"pending"`
	Agreement  *agreement       `json:"agreement,omitempty"`
	Encryption encryption       `json:"encryption"`
	Funds      *funds           `json:"funds,omitempty"`
	Ordering   *client.Ordering `json:"ordering,omitempty"`

	DependencySets []client.DependencySet `json:"dependencySets,omitempty"`

	version uint64
}

type encryption struct {
	Off     string `json:"off,omitempty"` // why no encrypted bundles are taken
	Epoch   uint64 `json:"epoch"`
	Holders int    `json:"holders"` // operators with parts of the key
	Readers int    `json:"readers"` // the fewest of them that can decrypt
}

type chain struct {
	ID     string `json:"id"`
	Reason string `json:"reason,omitempty"` // why no block can be built on it
}

type agreement struct {
	Self      common.Address `json:"self"`
	Syncing   bool           `json:"syncing"`
	Operators []operator     `json:"operators"`
	Next      []turn         `json:"next"`
	Power     uint64         `json:"power"`
	Online    uint64         `json:"online"` // power that takes part
	Quorum    bool           `json:"quorum"` // more than two thirds take part
}

type turn struct {
	Height uint64         `json:"height"`
	Leader common.Address `json:"leader"`
}

type operator struct {
	Name      string         `json:"name"`
	Address   common.Address `json:"address"`
	Power     uint64         `json:"power"`
	Online    bool           `json:"online"`           // it takes part
	Silent    bool           `json:"silent,omitempty"` // it is connected, and does not vote
	Missed    uint64         `json:"missed,omitempty"`
	Shortened bool           `json:"shortened,omitempty"`
}
