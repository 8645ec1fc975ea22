package health

import (
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
)

// Block identifies a block of a chain. It is zero while it is not known.
type Block struct {
	Number    uint64
	Hash      common.Hash
	Timestamp uint64
}

// Head returns a chain's unsafe head.
func Head(c *client.ChainStatus) Block {
	return Block{uint64(c.Head.Number), c.Head.Hash, uint64(c.Head.Timestamp)}
}

// Age is in whole seconds, and zero for a block that is not known.
func Age(b Block, now time.Time) time.Duration {
	if b == (Block{}) {
		return 0
	}
	return time.Duration(max(0, now.Unix()-int64(b.Timestamp))) * time.Second
}

// Heads are what a chain's virtual node has derived.
type Heads struct {
	LocalSafe, CrossSafe Block
	// Reading is the L1 block that derivation is at, and L1 the newest. Both are optional, and only improve the advice.
	Reading, L1 Block
	// Error says why op-node did not answer.
	Error string
}

// Outside says that a chain has left the set, or has yet to join it. That is no problem of this operator.
func (f *Facts) Outside(c *client.ChainStatus) bool {
	return f.Set != nil && len(f.Set.Chains) > 0 && !slices.Contains(f.Set.Chains, c.ChainID)
}

func (j *judge) chains() {
	if len(j.Status.Chains) == 0 {
		j.problem("", "no chain is sequenced")
	}
	// If the quorum is lost, all chains lag, and a chain's lag is no problem of its own.
	halted := j.Set != nil && j.Set.Quorum != nil && j.Set.Quorum.Lost
	for _, c := range j.Status.Chains {
		id := uint64(c.ChainID)
		if j.Outside(&c) || j.isOffSchedule(id) {
			continue
		}
		if !c.Ready {
			j.problem(fmt.Sprint(id, withoutNumbers(c.Reason)), "chain %d is not sequenced: %s", id, c.Reason)
		}
		for _, w := range c.Warnings {
			j.problem("", "%s", w)
		}
		if behind := Age(Head(&c), j.Now); j.limits.Lag > 0 && behind > j.limits.Lag && !halted {
			j.problem(id, "chain %d is %s behind", id, behind)
		}
		if why := j.Heads[id].Error; why != "" {
			j.problem(id, "chain %d: op-node does not answer: %s", id, why)
		}
		j.safeHead(id, Head(&c))
	}
}

// withoutNumbers removes the digits, which may change while a reason stays the same.
func withoutNumbers(reason string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsDigit(r) {
			return -1
		}
		return r
	}, reason)
}

// isOffSchedule says whether a trouble with its fork schedule explains all that is wrong with a chain. Advice on the effects
// would send the operator to the batcher.
func (j *judge) isOffSchedule(chain uint64) bool {
	return slices.ContainsFunc(j.Status.Troubles, func(t client.Trouble) bool { return t.What == client.ForkSchedule(chain) })
}

// safeHead tells the chain whose batcher has stopped from the others, whose cross-safe heads stop with it,
// and from one whose batches this node has yet to read.
func (j *judge) safeHead(chain uint64, unsafe Block) {
	h, limit := j.Heads[chain], j.limits.SafeLag
	lags := func(safe Block) bool { return Age(safe, j.Now) > limit && safe.Number < unsafe.Number }
	if limit <= 0 || !lags(h.CrossSafe) {
		return
	}
	advice := "check its batcher and L1, or raise op-node's --shared-sequencer.status.max-safe-lag if it posts less often"
	switch {
	case h.LocalSafe == (Block{}):
	case !lags(h.LocalSafe):
		advice = "its own batches are on L1, so check the other chains of its dependency set"
	case h.isReadingL1(limit):
		advice = fmt.Sprintf("this node has read L1 only up to block %d of %d, as after a restart with Alt-DA. If that does not advance, check L1, "+
			"its beacon API and any DA server", h.Reading.Number, h.L1.Number)
	}
	j.problem(chain, "chain %d: its cross-safe head is %s behind: %s", chain, Age(h.CrossSafe, j.Now), advice)
}

// isReadingL1 says whether derivation is behind L1, and the batches were on time as far as it has come.
func (h *Heads) isReadingL1(limit time.Duration) bool {
	return h.Reading.Number < h.L1.Number && Age(h.LocalSafe, time.Unix(int64(h.Reading.Timestamp), 0)) <= limit
}

// readiness keeps a node that fails /readyz from being healthy, whatever the limits are.
func (j *judge) readiness() {
	serves := slices.ContainsFunc(j.Status.Chains, func(c client.ChainStatus) bool { return c.Unready == "" })
	for _, c := range j.Status.Chains {
		excused := serves && j.Outside(&c)
		if c.Unready != "" && !excused {
			j.problem(c.ChainID, "this node is not ready for the users of chain %d: %s", c.ChainID, c.Unready)
		}
	}
}
