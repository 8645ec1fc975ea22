package config

import (
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

const (
	nodeIDBytes       = 20 // the length of CometBFT's node IDs
	maxPeersFileBytes = 1 << 20
)

// AllPeers returns Peers and those that PeersFile has now. For a node that is in both, the file's address counts.
func (a *Agreement) AllPeers() ([]string, error) {
	named := peerSet{}
	for _, p := range a.Peers {
		if err := named.add(p); err != nil {
			return nil, fmt.Errorf("%s: %w", flags.ConsensusPeers.Name, err)
		}
	}
	if a.PeersFile != "" {
		listed, err := readPeers(a.PeersFile)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", flags.ConsensusPeersFile.Name, err)
		}
		maps.Copy(named, listed)
	}
	return slices.Sorted(maps.Values(named)), nil
}

func readPeers(path string) (peerSet, error) {
	text, err := input.File(path, maxPeersFileBytes)
	if err != nil {
		return nil, err
	}
	peers := peerSet{}
	// A line may be the flag's value, pasted with its commas and quotes.
	separates := func(c rune) bool { return unicode.IsSpace(c) || strings.ContainsRune(`,"'`, c) }
	for i, line := range strings.Split(string(text), "\n") {
		line, _, _ = strings.Cut(line, "#")
		for p := range strings.FieldsFuncSeq(line, separates) {
			if err := peers.add(p); err != nil {
				return nil, fmt.Errorf("%s, line %d: %w", path, i+1, err)
			}
		}
	}
	return peers, nil
}

// peerSet has peers by their node IDs.
type peerSet map[string]string

func (s peerSet) add(peer string) error {
	id, addr, ok := strings.Cut(peer, "@")
	if raw, err := hex.DecodeString(id); !ok || err != nil || len(raw) != nodeIDBytes || strings.ToLower(id) != id {
		return fmt.Errorf("%q: expected <node ID>@<host>:<port>, with a node ID of %d hex digits in lower case", peer, 2*nodeIDBytes)
	}
	if err := checkAddress(addr, false); err != nil {
		return fmt.Errorf("%q: %w", peer, err)
	}
	if s[id] != "" {
		return fmt.Errorf("node %s is named twice", id)
	}
	s[id] = peer
	return nil
}
