// Package card reads the file in which an operator introduces itself to the others.
package card

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/p2p/enode"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// File is the name under which init writes a card.
const File = "card.json"

// Card has no secrets. Earlier versions of init refuse members that they do not know, so a plain operator's must get no new one.
// Those of sentries and followers have no keys.
type Card struct {
	Address      common.Address         `json:"address,omitzero"`
	ConsensusKey operators.ConsensusKey `json:"consensusKey,omitzero"`
	Peer         string                 `json:"peer"`            // of its op-node, for consensus
	Enodes       map[uint64]string      `json:"enodes,omitzero"` // of its op-geths, by chain
	// Behind is set for an operator with sentries. Peer and Enodes are then those of the first.
	Behind *Behind `json:"behind,omitempty"`
	// Gossip is set for a solo operator whose chains the set will take over: by chain, where replicas get its blocks.
	// An earlier init could not make a node stand by for that, so it is right that it refuses this card.
	Gossip map[uint64]string `json:"gossip,omitempty"`
	// Params are that operator's too. The set begins with them.
	Params protocol.Params `json:"parameters,omitzero"`
}

// Behind says how an operator is reached that only its sentries see.
type Behind struct {
	Node     string   `json:"node"`     // its own ID
	Sentries []string `json:"sentries"` // as Peer
}

// IsOperator says whether the card has keys.
func (c *Card) IsOperator() bool { return c.Address != common.Address{} }

// IsFollower says whether it is a chain owner's.
func (c *Card) IsFollower() bool { return followerForm.MatchString(c.Peer) }

// Peers are the entries that others list.
func (c *Card) Peers() []string {
	if c.Behind != nil {
		return c.Behind.Sentries
	}
	return []string{c.Peer}
}

// A card comes from another organisation, and goes into this one's settings.
var (
	peerForm     = regexp.MustCompile(`^[0-9a-f]{40}@[\w.:\[\]-]+:\d+$`)
	nodeForm     = regexp.MustCompile(`^[0-9a-f]{40}$`)
	followerForm = regexp.MustCompile(`^follower:[0-9a-f]{40}$`)
	gossipForm   = regexp.MustCompile(`^/(ip4|ip6|dns)/[\w.:-]+/tcp/\d+/p2p/\w+$`)
	enodeForm    = regexp.MustCompile(`^enode://[0-9a-f]{128}@[\w.:\[\]-]+:\d+(\?discport=\d+)?$`)
)

// Read reads and checks a card.
func Read(path string) (*Card, error) {
	data, err := input.File(path, 1<<20)
	if err != nil {
		return nil, err
	}
	c, err := decode(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w: expected the %s that init wrote for an operator", path, err, File)
	}
	return c, nil
}

func decode(data []byte) (*Card, error) {
	var file struct {
		Card
		Checked input.Address `json:"address"`
	}
	if err := input.JSON(data, &file); err != nil {
		return nil, err
	}
	c := &file.Card
	c.Address = common.Address(file.Checked)
	if c.IsFollower() && !c.IsOperator() {
		return &Card{Peer: c.Peer}, nil // nothing else in it may admit a node that sees bundles or mempools
	}
	for _, p := range c.Peers() {
		if !IsPeer(p) {
			return nil, fmt.Errorf("peer %q is not <node ID>@<host>:<port>", p)
		}
	}
	if b := c.Behind; b != nil && (!nodeForm.MatchString(b.Node) || !slices.Contains(b.Sentries, c.Peer)) {
		return nil, errors.New("behind has no node ID, or peer is not among its sentries")
	}
	for _, e := range c.Enodes {
		if err := CheckEnode(e); err != nil {
			return nil, err
		}
	}
	for _, address := range c.Gossip {
		if !gossipForm.MatchString(address) {
			return nil, fmt.Errorf("%q is not /dns/<host>/tcp/<port>/p2p/<peer ID>", address)
		}
	}
	if c.Params != (protocol.Params{}) {
		if err := c.Params.Check(); err != nil {
			return nil, fmt.Errorf("parameters: %w", err)
		}
	}
	return c, nil
}

// CheckEnode checks the address of a client.
func CheckEnode(text string) error {
	if _, err := enode.ParseV4(text); err != nil || !enodeForm.MatchString(text) {
		return fmt.Errorf("%q is not enode://<key>@<host>:<port>", text)
	}
	return nil
}

// Endpoint is the host and port of Peer.
func (c *Card) Endpoint() string {
	_, at, _ := strings.Cut(c.Peer, "@")
	return at
}

// IsPeer says whether a text has the form <node ID>@<host>:<port>.
func IsPeer(text string) bool { return peerForm.MatchString(text) }

// Address reads an address, or takes it from a .json file: an operator's card, or what registry deploy --out wrote.
func Address(text string) (common.Address, error) {
	if !strings.HasSuffix(text, ".json") {
		return input.ParseAddress(text)
	}
	data, err := input.File(text, 1<<20)
	if err != nil {
		return common.Address{}, err
	}
	var file struct{ Address *input.Address }
	if err := json.Unmarshal(data, &file); err != nil {
		return common.Address{}, fmt.Errorf("%s cannot be read as JSON: %w", text, err)
	}
	if file.Address == nil {
		return common.Address{}, fmt.Errorf("%s has no address: expected an operator's card, or the file of registry deploy --out", text)
	}
	return common.Address(*file.Address), nil
}
