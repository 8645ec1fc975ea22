package setup

import (
	"errors"
	"fmt"
	"io"
	"io/fs"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/internal/card"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
)

func (p *Plan) follows() bool { return p.Set != nil && p.Set.Follower }

// sharesPools says whether the clients exchange transactions with those of operators. A follower's do not.
func (p *Plan) sharesPools() bool { return p.Set != nil && !p.Set.Follower }

// owns says whether a chain's gossip key was given.
func (r *run) owns(c Chain) bool { return r.files.has(c.name(gossipFile)) }

// addFollower adds what a chain owner's follower has in place of an operator's keys.
func (r *run) addFollower() error {
	switch {
	case !r.gossips():
		return fmt.Errorf("--follower: %s has no p2p-<chain>.key: expected the key of your chain's unsafeBlockSigner", r.From)
	case len(r.peers) == 0:
		return errors.New("--follower: expected the cards of the operators")
	}
	node, err := r.nodeID("--follower")
	if err != nil {
		return err
	}
	r.card = &card.Card{Peer: cometbft.FollowerPrefix + node}
	return inOrder(r.addEngines, r.addPeers)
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
}
