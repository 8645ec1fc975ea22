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
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
)

const (
	nodeIDBytes       = 20 // the length of CometBFT's node IDs
	maxPeersFileBytes = 1 << 20
)

// AllPeers returns those of Admitted that have an address.
func (a *Agreement) AllPeers() ([]string, error) {
	all, err := a.Admitted()
	return slices.DeleteFunc(all, func(p string) bool { return strings.HasPrefix(p, cometbft.FollowerPrefix) }), err
}

// Admitted returns Peers and those that PeersFile has now. For a node that is in both, the file's entry counts.
func (a *Agreement) Admitted() ([]string, error) {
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
	id, addr, dialed := strings.Cut(peer, "@")
	id, follower := strings.CutPrefix(id, cometbft.FollowerPrefix)
	form := "<node ID>@<host>:<port>"
	if follower {
		form = cometbft.FollowerPrefix + "<node ID>"
	}
	if raw, err := hex.DecodeString(id); dialed == follower || err != nil || len(raw) != nodeIDBytes || strings.ToLower(id) != id {
		return fmt.Errorf("%q: expected %s, with a node ID of %d hex digits in lower case", peer, form, 2*nodeIDBytes)
	}
	if err := checkAddress(addr, false); dialed && err != nil {
		return fmt.Errorf("%q: %w", peer, err)
	}
	if s[id] != "" {
		return fmt.Errorf("node %s is named twice", id)
	}
	s[id] = peer
	return nil
}
