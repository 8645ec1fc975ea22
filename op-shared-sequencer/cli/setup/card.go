package setup

import (
	"cmp"
	"crypto/ecdsa"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"reflect"
	"slices"
	"strings"

	"github.com/ethereum/go-ethereum/crypto"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/internal/card"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
)

// readSet takes the set's genesis and the cards. The operator's own may be among them, so that all use one list.
func (r *run) readSet() error {
	if r.Set == nil || r.Set.Genesis == "" {
		return nil
	}
	if err := r.addCopy(setFile, r.Set.Genesis, false); err != nil {
		return fmt.Errorf("--operators: %w", err)
	}
	if r.Amend && len(r.Set.Peers) == 0 {
		r.peers = r.last.Peers
	}
	for _, path := range r.Set.Peers {
		peer, err := card.Read(path)
		if err != nil {
			return fmt.Errorf("--peer: %w", err)
		}
		if slices.ContainsFunc(r.peers, func(c *card.Card) bool { return c.IsOperator() && c.Address == peer.Address }) {
			return fmt.Errorf("--peer: %s is a second card of operator %s: expected one for each", path, peer.Address)
		}
		if !peer.IsOperator() && !peer.IsFollower() {
			r.note("%s is a sentry's card: that node sees waiting bundles, which a follower must not", path)
		}
		r.peers = append(r.peers, peer)
	}
	return nil
}

// addMember makes the keys of an operator among several, or of a sentry, and adds all that names it or its peers.
func (r *run) addMember() error {
	address, keys, err := r.operatorKeys()
	if err != nil {
		return err
	}
	var handedOut *card.Card
	own := func(c *card.Card) bool {
		return c.Address == address && (c.IsOperator() || strings.HasPrefix(c.Peer, keys.NodeID))
	}
	if i := slices.IndexFunc(r.peers, own); i >= 0 {
		handedOut = r.peers[i]
		r.peers = slices.Delete(r.peers, i, i+1)
	}
	if err := r.addEngines(); err != nil {
		return err
	}
	r.card = &card.Card{Address: address, ConsensusKey: keys.ConsensusKey}
	r.card.Peer = keys.NodeID + "@" + net.JoinHostPort(r.Set.Host, r.consensusPort())
	if err := inOrder(r.addEnodes, r.addGossip, r.addParams); err != nil {
		return err
	}
	if r.hidden() {
		r.hideCard(keys.NodeID)
	}
	if handedOut == nil {
		handedOut, _ = card.Read(r.config(card.File)) // there may be none yet
	}
	if handedOut != nil && !reflect.DeepEqual(handedOut, r.card) {
		r.warn("your card has changed: send %s to the other operators again", r.config(card.File))
	}
	return r.addPeers()
}

func (r *run) enode(i int, c Chain, key *ecdsa.PrivateKey) string {
	host := loopback
	if r.Set != nil {
		host = cmp.Or(r.Set.Host, host)
	}
	return fmt.Sprintf("enode://%x@%s", crypto.FromECDSAPub(&key.PublicKey)[1:], net.JoinHostPort(host, r.poolPort(i, c)))
}

// addEnodes puts the clients' addresses for devp2p on the card.
func (r *run) addEnodes() (err error) {
	if r.card.Enodes, err = r.addClientKeys(); err != nil || !r.sharesPools() {
		return err
	}
	for _, c := range r.Chains {
		if c.Enode != "" {
			r.card.Enodes[c.ID] = c.Enode
		}
	}
	return nil
}

// noteEnodes tells them to a solo operator, who has no card.
func (r *run) noteEnodes() error {
	enodes, err := r.addClientKeys()
	for _, id := range slices.Sorted(maps.Keys(enodes)) {
		r.note("chain %d: make %s, with this machine's address, a static peer of your replicas' clients", id, enodes[id])
	}
	return err
}

// addClientKeys gives the clients their keys for devp2p, if they take part in it, and returns their enodes by chain.
func (r *run) addClientKeys() (map[uint64]string, error) {
	if !r.hasPeers() {
		return nil, nil
	}
	enodes := map[uint64]string{}
	for i, c := range r.ownEngines() {
		name := c.name(gethKeyFile)
		if r.Reth != "" {
			name = c.name(rethKeyFile)
		}
		key, err := r.addKey(name)
		if err != nil {
			return nil, err
		}
		if r.Reth != "" { // op-reth refuses a prefix, and a newline
			r.files[name] = file{data: fmt.Appendf(nil, "%x", crypto.FromECDSA(key)), secret: true}
		}
		if err := r.put(r.config(name), r.files[name]); err != nil {
			return nil, err
		}
		enodes[c.ID] = r.enode(i, c, key)
	}
	return enodes, nil
}

func (r *run) consensusPort() string {
	_, port, err := net.SplitHostPort(r.nodeValue(flags.ConsensusListen.Name))
	if err != nil {
		return fmt.Sprint(defaultListeners[consensus].port)
	}
	return port
}

func (r *run) addPeers() error {
	text := "# The other operators, as <node ID>@<host>:<port>. op-node applies changes while it runs.\n"
	entries, err := r.peerEntries()
	if err != nil {
		return err
	}
	text += strings.Join(append(entries, ""), "\n")
	if r.sharesPools() {
		r.explainPools()
	}
	if more := r.nodeValue(flags.ConsensusPeers.Name); more != "" {
		r.warn("%s also admits %s: remove those that have left", r.config(nodeFile), more)
	}
	if g, err := operators.DecodeGenesis(r.files[setFile].data); err == nil { // else the check says why
		r.note("set %s has the ID %s, which must be the same at every operator", g.Set, g.ID())
	}
	return r.addText(peersFile, text, mergeLines)
}

// explainPools names the clients that init cannot connect.
func (r *run) explainPools() {
	for _, c := range r.Chains {
		if enodes := r.enodes(c); c.Engine != "" && len(enodes) > 0 {
			r.note("chain %d: make these static and trusted peers of your client: %s", c.ID, strings.Join(enodes, ","))
			r.note("chain %d: turn its gossip of transactions on for trusted peers only (op-reth --tx-propagation-policy=trusted, op-geth --rollup.txpool.trusted-peers-only), "+
				"and give an unpatched client's private RPC the admin API", c.ID)
		}
		for _, p := range r.neighbours() {
			if p.Enodes[c.ID] == "" {
				r.note("chain %d: make your client and that of the operator at %s peers yourself, so that both have all transactions. Its init --engine-enode would do that", c.ID, p.Endpoint())
			}
		}
	}
}

func (r *run) writeCard() error {
	if r.card == nil {
		return nil
	}
	data, err := json.MarshalIndent(r.card, "", "  ")
	if err != nil {
		return err
	}
	return r.put(r.config(card.File), file{data: append(data, '\n')})
}
