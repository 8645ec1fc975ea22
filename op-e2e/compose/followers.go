package compose

import (
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
)

const (
	// maxFollowers is as many as an owner needs.
	maxFollowers = 2
	// gossipPort is where a follower serves replicas of the first chain. Those of the others come after it.
	gossipPort = 9222
)

// A follower has containers, files and ports as an operator has, under a number above those of all operators.
func isFollower(number int) bool { return number > MaxOperators }

// prefix begins the names of a node's services.
func prefix(number int) string {
	if isFollower(number) {
		return fmt.Sprintf("follower%d", number-MaxOperators)
	}
	return fmt.Sprintf("op%d", number)
}

// variable is the name of one of a node's variables in .env.
func variable(number int, name string) string { return strings.ToUpper(prefix(number)) + "_" + name }

// title names a node to people.
func title(number int) string {
	if isFollower(number) {
		return fmt.Sprintf("follower %d", number-MaxOperators)
	}
	return fmt.Sprintf("operator %d", number)
}

// homeOf is the directory that only a node's own containers see.
func homeOf(number int) string {
	if isFollower(number) {
		return path.Join(followersDir, strconv.Itoa(number-MaxOperators))
	}
	return path.Join(operatorsDir, strconv.Itoa(number))
}

// followerNumbers are those of a new devnet. An operator that is alone has no followers.
func (c *Config) followerNumbers() (numbers []int) {
	for i := 1; i <= c.Followers && c.Operators > 1; i++ {
		numbers = append(numbers, MaxOperators+i)
	}
	return numbers
}

// nodes are operators and followers.
func (l *layout) nodes() []operator { return slices.Concat(l.Members, l.Owned) }

// sources are the nodes that batchers and the proposer read.
func (l *layout) sources() []operator {
	if len(l.Owned) > 0 {
		return l.Owned
	}
	return l.Members
}

// sharesPool says whether a node's clients exchange transactions with others.
func (l *layout) sharesPool(number int) bool { return !l.alone() && !isFollower(number) }

// behindGateway is the node whose clients a gateway uses. Those of followers forward no transactions.
func (l *layout) behindGateway(number int) int {
	if isFollower(number) {
		return l.Members[0].Number
	}
	return number
}

func gossipKeyFile(chain uint64) string { return fmt.Sprintf("p2p-%d.key", chain) }

// writeGossipKeys gives the chains' keys to the followers.
func (l *layout) writeGossipKeys(dir string) error {
	keys, err := genesis.DevKeys()
	if err != nil {
		return err
	}
	for _, id := range l.ChainIDs {
		key, err := keys.SequencerP2P(id)
		if err != nil {
			return err
		}
		for _, f := range l.Owned {
			if err := writeFile(filepath.Join(dir, homeOf(f.Number), gossipKeyFile(id)), hexKey(key)); err != nil {
				return err
			}
		}
	}
	return nil
}

// roleArgs are the flags in which an operator's op-node and a follower differ.
func (l *layout) roleArgs(number int) []string {
	if !isFollower(number) {
		args := []string{"--disable-p2p", "--shared-sequencer.relayer-key-file=/config/relayer.key"}
		if !l.alone() {
			args = append(args, "--shared-sequencer.operator-key-file=/config/operator.key")
		}
		return args
	}
	args := []string{"--shared-sequencer.follower", "--vn.all.p2p.no-discovery", "--vn.all.p2p.bootnodes="}
	for i, id := range l.ChainIDs {
		args = append(args,
			fmt.Sprintf("--shared-sequencer.gossip-key-file=%d=/config/%s", id, gossipKeyFile(id)),
			fmt.Sprintf("--vn.%d.p2p.listen.tcp=%d", id, gossipPort+i))
	}
	return args
}
