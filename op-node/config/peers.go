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

// AllPeers returns those of Admitted that have an address, without their prefixes.
func (a *Agreement) AllPeers() (peers []string, _ error) {
	all, err := a.Admitted()
	for _, entry := range all {
		if _, p := cometbft.CutRole(entry); strings.Contains(p, "@") {
			peers = append(peers, p)
		}
	}
	return peers, err
}

// Lists says whether a peer has one of cometbft's prefixes. Admitted reports a list that cannot be read.
func (a *Agreement) Lists(prefix string) bool {
	all, _ := a.Admitted()
	return slices.ContainsFunc(all, func(p string) bool { return strings.HasPrefix(p, prefix) })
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
	for i, line := range strings.Split(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(text)), "\n") {
		line, _, _ = strings.Cut(line, "#")
		for p := range strings.FieldsFuncSeq(line, separates) {
			if err := peers.add(p); err != nil {
				return nil, fmt.Errorf("%s, line %d: %w", path, i+1, err)
			}
		}
	}
	return peers, nil
}

func isNodeID(id string) bool {
	raw, err := hex.DecodeString(id)
	return err == nil && len(raw) == nodeIDBytes && strings.ToLower(id) == id
}

// peerSet has peers by their node IDs.
type peerSet map[string]string

func (s peerSet) add(peer string) error {
	id, addr, dialed := strings.Cut(peer, "@")
	role, id := cometbft.CutRole(id)
	form, dials := role+"<node ID>", role == cometbft.FollowerPrefix || role == cometbft.PrivatePrefix
	if !dials {
		form += "@<host>:<port>"
	}
	if dialed == dials || !isNodeID(id) {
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
