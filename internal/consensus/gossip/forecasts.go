package gossip

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/cometbft/cometbft/crypto/ed25519"
	"github.com/cometbft/cometbft/p2p"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/rlp"
	"golang.org/x/time/rate"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/forecast"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
)

// What one operator may stream.
const (
	forecastBytesPerSec = forecast.MaxBytes
	// leastForecastCost is for how many bytes a short fragment counts, which bounds the number of messages.
	leastForecastCost = 8 << 10
)

// neighbours is to how many operators after it a voter passes a forecast on. That reaches everybody, unless three faulty
// operators are in a row, and in a large set it costs less than a flood.
const neighbours = 3

// Voter is what a node does with forecasts. No call may block.
type Voter interface {
	Foresee(from common.Address, f forecast.Fragment)
	// LeadsSoon says whether an operator probably leads one of the next two heights.
	LeadsSoon(operator common.Address) bool
}

// signedFragment is signed as a heartbeat is, so that it can cross sentries.
type signedFragment struct {
	Body struct {
		NodeKey  [ed25519.PubKeySize]byte
		Greeting []byte
		Fragment forecast.Fragment
	}
	Signature []byte
}

func (m *signedFragment) digest(set common.Hash) []byte {
	body, _ := rlp.EncodeToBytes(&m.Body) // numbers and bytes only
	return crypto.Keccak256([]byte("op-shared-sequencer/forecast/1"), set[:], body)
}

// Forecasts carries leaders' forecasts to the other operators. Nodes outside the set pass them all on. Voters pass on those
// of the next leaders: one could otherwise keep its forecast from a voter, who would still run the block in the next leader's turn.
type Forecasts struct {
	presence *Presence
	self     Self
	voter    Voter

	mu         sync.Mutex
	allowances map[common.Address]*rate.Limiter
}

// Forecasts makes a carrier that gives fragments to a voter.
func (p *Presence) Forecasts(self Self, voter Voter) *Forecasts {
	return &Forecasts{presence: p, self: self, voter: voter, allowances: map[common.Address]*rate.Limiter{}}
}

// Row is that of forecasts. They show what waits to be ordered, so followers get none. A sentry passes on the streams
// of all operators, which must leave room for bundles.
func (c *Forecasts) Row() Row {
	return Row{
		Kind: Forecast, MaxBytes: forecast.MaxFragmentBytes + 512, Apart: true, Inline: true, Flooded: true, Onward: c.onward,
		Handle: Content(c.receive),
	}
}

// onward says whether a peer gets the fragments that this node passes on.
func (c *Forecasts) onward(id p2p.ID) bool {
	set, _ := c.self.State()
	all := set.Operators()
	place := func(a common.Address) int {
		return slices.IndexFunc(all, func(o operators.Operator) bool { return o.Address == a })
	}
	peer, _ := c.presence.OperatorOf(id)
	from, to := place(c.self.Operator), place(peer)
	if from < 0 || to < 0 { // one of the two is a sentry
		return true
	}
	return (to-from+len(all))%len(all) <= neighbours
}

// Sign returns the message for a fragment of this operator, nil if it may not send one now.
func (c *Forecasts) Sign(f forecast.Fragment) []byte {
	greeting := c.self.Greeting()
	if len(greeting) == 0 || !c.allows(c.self.Operator, f) {
		return nil
	}
	var m signedFragment
	copy(m.Body.NodeKey[:], c.self.Node.PubKey().Bytes())
	m.Body.Greeting, m.Body.Fragment = greeting[0], f
	m.Signature, _ = c.self.Node.PrivKey.Sign(m.digest(c.presence.setID)) // Ed25519 cannot fail
	data, _ := rlp.EncodeToBytes(&m)
	return data
}

func (c *Forecasts) receive(data []byte) error {
	var m signedFragment
	if err := rlp.DecodeBytes(data, &m); err != nil {
		return fmt.Errorf("%w: forecast: %w", ErrGarbage, err)
	}
	f, node := m.Body.Fragment, ed25519.PubKey(m.Body.NodeKey[:])
	began := time.UnixMilli(int64(f.Began))
	if age := c.presence.clock.Now().Sub(began); age < -silence || age > forecast.MaxAge {
		return fmt.Errorf("%w: a forecast of %s", ErrNotNow, began)
	}
	if !node.VerifySignature(m.digest(c.presence.setID), m.Signature) {
		return fmt.Errorf("%w: a forecast with a forged signature", ErrGarbage)
	}
	set, _ := c.self.State()
	operator, err := c.presence.greeter(p2p.PubKeyToID(node), m.Body.Greeting, set)
	if err != nil {
		return err
	}
	if !c.allows(operator, f) {
		return fmt.Errorf("%w: operator %s streams too much", ErrNotNow, operator)
	}
	if !c.self.member() {
		return nil
	}
	c.voter.Foresee(operator, f)
	if !c.voter.LeadsSoon(operator) { // its stream would use up this node's allowance at its peers
		return ErrKnown
	}
	return nil
}

func (c *Forecasts) allows(operator common.Address, f forecast.Fragment) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.allowances[operator] == nil {
		c.allowances[operator] = rate.NewLimiter(forecastBytesPerSec, forecastBytesPerSec)
	}
	return c.allowances[operator].AllowN(c.presence.clock.Now(), max(len(f.Data), leastForecastCost))
}
