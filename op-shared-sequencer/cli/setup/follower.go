package setup

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"slices"
	"strings"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/internal/card"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
)

func (p *Plan) follows() bool { return p.Set != nil && p.Set.Follower }

// sharesPools says whether the clients exchange transactions with those of operators. A follower's do not.
func (p *Plan) sharesPools() bool { return p.Set != nil && !p.Set.Follower }

// hasPeers says whether the clients take part in devp2p. A follower's and a solo operator's do so on request, to give replicas the blocks that gossip no longer has.
func (p *Plan) hasPeers() bool {
	return p.sharesPools() || slices.ContainsFunc(p.Listen, func(given string) bool { return strings.HasPrefix(input.Unquote(given), gethPool) })
}

// maxReplicas is op-geth's default number of peers.
const maxReplicas = 50

// owns says whether a chain's gossip key was given.
func (r *run) owns(c Chain) bool { return r.files.has(c.name(gossipFile)) }

func (r *run) readForwarding() error {
	r.forward = map[uint64]string{}
	for _, given := range r.ForwardTo {
		if !r.follows() {
			return errors.New("--forward-to: an operator's clients keep their transactions: expected --follower too")
		}
		chain, to, _ := strings.Cut(strings.TrimSpace(given), "=")
		id, notID := input.ParseNumber(chain)
		u, notURL := url.Parse(to)
		if notID != nil || notURL != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || u.User != nil {
			return errors.New("--forward-to: expected <chain>=<HTTP URL without a password>, as 901=https://operator.example:8570/eth/901")
		}
		if !slices.ContainsFunc(r.Chains, func(c Chain) bool { return c.ID == id && c.Engine == "" }) {
			return fmt.Errorf("--forward-to: init sets up no client for chain %d: expected one of --chains that has no --engine", id)
		}
		r.forward[id] = to
	}
	return nil
}

// addFollower adds what a chain owner's follower has in place of an operator's keys.
func (r *run) addFollower() error {
	switch {
	case !r.gossips():
		return fmt.Errorf("--follower: %s has no p2p-<chain>.key: expected the key of your chain's unsafeBlockSigner", r.From)
	case len(r.peers) == 0 && !r.exchanging():
		return errors.New("--follower: expected the cards of the operators")
	}
	node, err := r.nodeID("--follower")
	if err != nil {
		return err
	}
	r.card = &card.Card{Peer: cometbft.FollowerPrefix + node}
	if !r.hasPeers() {
		r.note("a replica that misses a minute of gossip waits for batches: --listen %s=0.0.0.0 lets it sync from this follower", gethPool)
	}
	return inOrder(r.addEngines, r.addEnodes, r.addPeers)
}

// nodeID is that of a node that a flag has made no operator.
func (r *run) nodeID(flag string) (string, error) {
	used := r.keysInUse()
	if exists(used.operatorKey) {
		return "", fmt.Errorf("%s: %s is an operator's key: expected another --dir, or another machine", flag, used.operatorKey)
	}
	if used.dir == r.sequencerDir() && used.password == r.config(passwordFile) { // see operatorKeys
		if err := r.createNodeKey(); err != nil {
			return "", err
		}
	}
	keys, err := cometbft.ReadKeys(config.ConsensusDir(used.dir))
	return keys.NodeID, err
}

// createNodeKey leaves one that is there.
func (r *run) createNodeKey() error {
	if err := r.makeData(r.nodeDir()); err != nil {
		return err
	}
	password, err := r.password()
	if err != nil {
		return err
	}
	if _, err := cometbft.CreateKeys(r.consensusDir(), cometbft.Protection{Password: password, Cost: r.Set.Cost}); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return r.give(r.nodeDir())
}

// explainFollower gives the steps that start a follower.
func (r *run) explainFollower(w io.Writer) {
	fmt.Fprintf(w, "\nNext:\n1. Send %s to every operator. It adds the card to those of init, or this line to its file %s:\n     %s\n2. Start the follower:\n", r.config(card.File), peersFile, r.card.Peer)
	for _, line := range r.startCommands() {
		fmt.Fprintln(w, "     "+line)
	}
	fmt.Fprintf(w, `3. After a few seconds, check its health:
     op-shared-sequencer check-config --online%s
     op-shared-sequencer status%[1]s
4. Set up a second follower. Run one op-batcher for your chain, and give it the endpoints in op-batcher-<chain>.env
   of both, separated by commas.
`, r.dirFlag())
	if r.hasPeers() {
		fmt.Fprintln(w, "5. Make the card's enodes, with this machine's address, static peers of your replicas' clients.")
	}
}
