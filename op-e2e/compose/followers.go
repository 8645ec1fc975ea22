package compose

import (
	"fmt"
	"path"
	"slices"
	"strconv"
)

// maxFollowers is as many as an owner needs.
const maxFollowers = 2

// A follower has containers, files and ports as an operator has, under a number above those of all operators.
func isFollower(number int) bool { return number > MaxOperators }

// prefix begins the names of a node's services.
func prefix(number int) string {
	if isFollower(number) {
		return fmt.Sprintf("follower%d", number-MaxOperators)
	}
	return fmt.Sprintf("op%d", number)
}

// title names a node to people.
func title(number int) string {
	if isFollower(number) {
		return fmt.Sprintf("follower %d", number-MaxOperators)
	}
	return fmt.Sprintf("operator %d", number)
}

// stateOf is init's --state-dir. It has only keys: the data are in volumes.
func stateOf(number int) string { return path.Join("keys", prefix(number)) }

// keysOf is where init keeps a node's keys.
func keysOf(number int) string { return path.Join(stateOf(number), "node", "shared-sequencer") }

// homeOf is init's --dir.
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
