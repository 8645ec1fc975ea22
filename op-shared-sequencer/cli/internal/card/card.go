// Package card reads the file in which an operator introduces itself to the others.
package card

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/p2p/enode"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
)

// File is the name under which init writes a card.
const File = "card.json"

// Card has no secrets. It must get no new member: earlier versions of init would refuse it.
type Card struct {
	Address      common.Address         `json:"address"`
	ConsensusKey operators.ConsensusKey `json:"consensusKey"`
	Peer         string                 `json:"peer"`   // of its op-node, for consensus
	Enodes       map[uint64]string      `json:"enodes"` // of its op-geths, by chain
}

// A card comes from another organisation, and goes into this one's settings.
var (
	peerForm  = regexp.MustCompile(`^[0-9a-f]{40}@[\w.:\[\]-]+:\d+$`)
	enodeForm = regexp.MustCompile(`^enode://[0-9a-f]{128}@[\w.:\[\]-]+:\d+(\?discport=\d+)?$`)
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
	if !peerForm.MatchString(c.Peer) {
		return nil, fmt.Errorf("peer %q is not <node ID>@<host>:<port>", c.Peer)
	}
	for _, e := range c.Enodes {
		if _, err := enode.ParseV4(e); err != nil || !enodeForm.MatchString(e) {
			return nil, fmt.Errorf("%q is not enode://<key>@<host>:<port>", e)
		}
	}
	return c, nil
}

// Endpoint is the host and port of Peer.
func (c *Card) Endpoint() string {
	_, at, _ := strings.Cut(c.Peer, "@")
	return at
}

// IsPeer says whether a text has the form <node ID>@<host>:<port>.
func IsPeer(text string) bool { return peerForm.MatchString(text) }
