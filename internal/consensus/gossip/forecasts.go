package gossip

import (
	"fmt"
	"sync"
	"time"

	"github.com/cometbft/cometbft/crypto/ed25519"
	"github.com/cometbft/cometbft/p2p"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/rlp"
	"golang.org/x/time/rate"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/forecast"
)

// What one operator may stream.
const (
	forecastBytesPerSec = forecast.MaxBytes
	// leastForecastCost is for how many bytes a short fragment counts, which bounds the number of messages.
	leastForecastCost = 8 << 10
)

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

// Forecasts carries leaders' forecasts to the other operators. Only nodes outside the set pass them on.
type Forecasts struct {
	presence *Presence
	self     Self
	take     func(from common.Address, f forecast.Fragment)

	mu         sync.Mutex
	allowances map[common.Address]*rate.Limiter
}

// Forecasts makes a carrier that gives fragments to take, which must not block.
func (p *Presence) Forecasts(self Self, take func(from common.Address, f forecast.Fragment)) *Forecasts {
	return &Forecasts{presence: p, self: self, take: take, allowances: map[common.Address]*rate.Limiter{}}
}

// Row is that of forecasts. They show what waits to be ordered, so followers get none. A sentry passes on the streams
// of all operators, which must leave room for bundles.
func (c *Forecasts) Row() Row {
	return Row{Kind: Forecast, MaxBytes: forecast.MaxFragmentBytes + 512, Apart: true, Inline: true, Flooded: true, Handle: Content(c.receive)}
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
	c.take(operator, f)
	return ErrKnown // not passed on
}

func (c *Forecasts) allows(operator common.Address, f forecast.Fragment) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.allowances[operator] == nil {
		c.allowances[operator] = rate.NewLimiter(forecastBytesPerSec, forecastBytesPerSec)
	}
	return c.allowances[operator].AllowN(c.presence.clock.Now(), max(len(f.Data), leastForecastCost))
}
