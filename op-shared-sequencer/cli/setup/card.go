package setup

import (
	"encoding/json"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strconv"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/p2p/enode"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
)

// card is what other operators need to know of one. It has no secrets.
type card struct {
	Address      common.Address         `json:"address"`
	ConsensusKey operators.ConsensusKey `json:"consensusKey"`
	Peer         string                 `json:"peer"`   // for consensus.peers
	Enodes       map[uint64]string      `json:"enodes"` // of its op-geths, by chain
}

// A card comes from another organisation, and goes into this one's settings.
var (
	peerForm  = regexp.MustCompile(`^[0-9a-f]{40}@[\w.:\[\]-]+:\d+$`)
	enodeForm = regexp.MustCompile(`^enode://[0-9a-f]{128}@[\w.:\[\]-]+:\d+(\?discport=\d+)?$`)
)

// makeCard writes the operator's card, and before it all keys that it names.
func (r *run) makeCard() error {
	address, keys, err := r.operatorKeys()
	if err != nil {
		return err
	}
	at := func(port int) string { return net.JoinHostPort(r.Set.Host, strconv.Itoa(port)) }
	r.card = &card{address, keys.ConsensusKey, keys.NodeID + "@" + at(consensusPort), map[uint64]string{}}
	for i, c := range r.ownEngines() {
		name := c.name(gethKeyFile)
		key, err := r.addKey(name)
		if err != nil {
			return err
		}
		if err := r.put(r.config(name), r.files[name]); err != nil {
			return err
		}
		r.card.Enodes[c.ID] = fmt.Sprintf("enode://%x@%s", crypto.FromECDSAPub(&key.PublicKey)[1:], at(poolPort(i)))
	}
	data, err := json.MarshalIndent(r.card, "", "  ")
	if err != nil {
		return err
	}
	return r.put(r.config(cardFile), file{data: append(data, '\n')})
}

// readSet takes the set's genesis and the others' cards. The operator's own may be among them, so that all use one list.
func (r *run) readSet() error {
	if err := r.files.copy(setFile, r.Set.Genesis, false); err != nil {
		return fmt.Errorf("--operators: %w", err)
	}
	for _, path := range r.Set.Peers {
		peer, err := readCard(path)
		if err != nil {
			return fmt.Errorf("--peer: %w: expected the %s that init wrote for another operator", err, cardFile)
		}
		if peer.Address == r.card.Address {
			continue
		}
		if slices.ContainsFunc(r.peers, func(c *card) bool { return c.Address == peer.Address }) {
			return fmt.Errorf("--peer: %s is a second card of operator %s: expected one for each", path, peer.Address)
		}
		r.peers = append(r.peers, peer)
		for _, c := range r.Chains {
			if c.Engine != "" || peer.Enodes[c.ID] == "" {
				r.note("chain %d: make your client and that of %s peers yourself, so that both have all transactions", c.ID, path)
			}
		}
	}
	return nil
}

func readCard(path string) (*card, error) {
	data, err := input.File(path, 1<<20)
	if err != nil {
		return nil, err
	}
	c := new(card)
	if err := input.JSON(data, c); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	if !peerForm.MatchString(c.Peer) {
		return nil, fmt.Errorf("%s: peer %q is not <node ID>@<host>:<port>", path, c.Peer)
	}
	for _, e := range c.Enodes {
		if _, err := enode.ParseV4(e); err != nil || !enodeForm.MatchString(e) {
			return nil, fmt.Errorf("%s: %q is not enode://<key>@<host>:<port>", path, e)
		}
	}
	return c, nil
}
