package gossip

import (
	"fmt"
	"time"

	"github.com/cometbft/cometbft/crypto/ed25519"
	"github.com/cometbft/cometbft/p2p"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/rlp"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
)

// maxQuotesBytes leaves room for the signatures, and for the longest numbers of every chain.
const maxQuotesBytes = 256 + 64*operators.MaxChains

// signedQuotes is signed as a heartbeat is, so that it can cross sentries.
type signedQuotes struct {
	Body struct {
		NodeKey  [ed25519.PubKeySize]byte
		Greeting []byte
		Time     uint64 // Unix milliseconds
		Quotes   []byte
	}
	Signature []byte
}

func (q *signedQuotes) digest(set common.Hash) []byte {
	body, _ := rlp.EncodeToBytes(&q.Body) // numbers and bytes only
	return crypto.Keccak256([]byte("op-shared-sequencer/quotes/1"), set[:], body)
}

// Quoter has a node's quotes for wallets, and takes those of operators. quotes.Board implements it.
type Quoter interface {
	Own() []byte
	Take(operator common.Address, data []byte) error
}

type quoting struct {
	presence *Presence
	self     Self
	quoter   Quoter
	newest   map[common.Address]time.Time // of each operator's messages; only the reactor's queue uses it
}

// QuotesRows has the row of what operators tell the nodes outside the set about their prices, unless the quoter is nil.
func (p *Presence) QuotesRows(self Self, quoter Quoter) []Row {
	if quoter == nil {
		return nil
	}
	q := &quoting{presence: p, self: self, quoter: quoter, newest: map[common.Address]time.Time{}}
	return []Row{{
		Kind: Quotes, MaxBytes: maxQuotesBytes, Public: true, Flooded: true, Repeated: true, Welcome: q.own, Handle: Content(q.take),
		To: func(id p2p.ID) bool {
			_, operator := p.OperatorOf(id)
			return !operator
		},
	}}
}

func (q *quoting) own() [][]byte {
	greeting := q.self.Greeting()
	if len(greeting) == 0 || !q.self.member() {
		return nil
	}
	var m signedQuotes
	copy(m.Body.NodeKey[:], q.self.Node.PubKey().Bytes())
	m.Body.Greeting, m.Body.Time, m.Body.Quotes = greeting[0], uint64(q.presence.clock.Now().UnixMilli()), q.quoter.Own()
	m.Signature, _ = q.self.Node.PrivKey.Sign(m.digest(q.presence.setID)) // Ed25519 cannot fail
	data, _ := rlp.EncodeToBytes(&m)
	return [][]byte{data}
}

func (q *quoting) take(data []byte) error {
	if q.self.member() { // it has its own
		return ErrKnown
	}
	var m signedQuotes
	if err := rlp.DecodeBytes(data, &m); err != nil {
		return fmt.Errorf("%w: quotes: %w", ErrGarbage, err)
	}
	at, node := time.UnixMilli(int64(m.Body.Time)), ed25519.PubKey(m.Body.NodeKey[:])
	if q.presence.clock.Now().Sub(at).Abs() > silence {
		return fmt.Errorf("%w: quotes of %s", ErrNotNow, at)
	}
	if !node.VerifySignature(m.digest(q.presence.setID), m.Signature) {
		return fmt.Errorf("%w: quotes with a forged signature", ErrGarbage)
	}
	set, _ := q.self.State()
	operator, err := q.presence.greeter(p2p.PubKeyToID(node), m.Body.Greeting, set)
	if err != nil {
		return err
	}
	if at.Sub(q.newest[operator]) < repeatEvery/2 { // also bounds what an operator can have passed on
		return ErrKnown
	}
	q.newest[operator] = at
	return q.quoter.Take(operator, m.Body.Quotes)
}
