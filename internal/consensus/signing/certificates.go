package signing

import (
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/rlp"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/agreed"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/certify"
)

// From protocol version 2 on, a precommit carries its operator's signature of the statement of the height before. So the
// votes that commit a height are a certificate of the one before. Everything that the signature needs is in the state,
// which every voter has: after a replay, a block sync or a snapshot as well.

// Certificates signs statements, and collects the others' signatures.
type Certificates struct {
	*certify.Store
	guard    *Guard
	state    func() *agreed.State
	standing atomic.Pointer[client.CertifiedStanding]

	mu sync.Mutex
	// collected has the signatures of the newest statement, and of the one before, which late precommits sign.
	collected [2]*certify.Collector
	certified *certify.State // the newest that Certify was called for
}

// NewCertificates keeps certificates in a store.
func NewCertificates(store *certify.Store, g *Guard, state func() *agreed.State) *Certificates {
	return &Certificates{Store: store, guard: g, state: state}
}

// collector returns the signatures of a state's statement so far. The state must have one, and the caller holds mu.
func (c *Certificates) collector(s *agreed.State) *certify.Collector {
	for _, found := range c.collected {
		if found.Of(s.Stated) {
			return found
		}
	}
	c.collected[0], c.collected[1] = certify.NewCollector(s.Stated), c.collected[0]
	return c.collected[0]
}

// Record does the part of Sign that waits for the disk and the signer. Any goroutine may call it, ahead of Sign.
func (c *Certificates) Record(s *agreed.State) error {
	switch operator := s.Operator(c.guard.Self); {
	case s.Stated == nil:
		return nil
	case !c.guard.Own(operator):
		return fmt.Errorf("its consensus key belongs to operator %s, whose operator key it does not have: restart it with that key", operator)
	}
	err := c.guard.recordStatement(&s.Stated.Statement, uint64(s.Stated.Signers.Epoch))
	if err == nil {
		_, err = c.guard.statements.Sign(s.Stated.Statement.Preimage())
	}
	return err
}

// Sign returns the signature for this node's precommits at the next height, nil if they need none.
func (c *Certificates) Sign(s *agreed.State) ([]byte, error) {
	if err := c.Record(s); err != nil || s.Stated == nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.collector(s).Sign(&c.guard.statements)
}

// Take checks and keeps the signature in a precommit at the height after a state's. A late one joins the stored certificate.
func (c *Certificates) Take(s *agreed.State, from agreed.Voter, signature []byte) error {
	if s.Stated == nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	late := c.certified == s.Stated && c.collector(s).Signature(s.Operator(from)) == nil
	if err := c.collector(s).Add(s.Operator(from), signature); err != nil {
		return fmt.Errorf("its signature of height %d: %w", s.Height, err)
	}
	if late && certify.TakesAll(&s.Stated.Statement) {
		c.keep(s)
	}
	return nil
}

// Certify stores the certificate of a state's height, from the signatures that were taken. A failure costs this node a
// certificate, and no more.
//
// A verifier cannot skip a hand-over, and may need this operator's signature of it however late that comes. So Certify adds it, and
// returns the hand-over for the peers.
func (c *Certificates) Certify(s *agreed.State) (handOver []byte) {
	if s.Stated == nil {
		return nil
	}
	signs := s.Stated.Statement.HandsOver() && certify.TakesAll(&s.Stated.Statement)
	if signs {
		_, err := c.Sign(s)
		signs = err == nil // else it is no signer, or may not sign now
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.certified = s.Stated
	if made := c.keep(s); made != nil && signs {
		handOver, _ = rlp.EncodeToBytes(made) // every field has an RLP form
	}
	return handOver
}

// keep stores what the signatures so far give, and returns it. The caller holds mu.
func (c *Certificates) keep(s *agreed.State) *client.Certificate {
	made := c.collector(s).Certificate()
	if made == nil {
		c.guard.cfg.Log.Warn("Height has no certificate here: the votes from a peer lack valid signatures", "height", s.Height)
		return nil
	}
	if s.Stated.Statement.Extension != (common.Hash{}) {
		c.standing.Store(&client.CertifiedStanding{Certificate: *made, Standing: s.Stated.Standing})
	}
	if err := c.Put(made); err != nil {
		c.guard.cfg.Log.Error("Certificate cannot be stored: check the disk", "height", s.Height, "err", err)
	}
	return made
}

// Standing returns the newest certified one, or nil.
func (c *Certificates) Standing() *client.CertifiedStanding { return c.standing.Load() }

// signed returns the statement of a height that this node has, nil if it has none, and an operator's signature of it, if it has that.
func (c *Certificates) signed(height uint64, by common.Address) (*client.Statement, []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if s := c.state(); s.Stated != nil && s.Height == height {
		return &s.Stated.Statement, c.collector(s).Signature(by)
	}
	stored, err := c.At(height)
	if err != nil {
		return nil, nil
	}
	digest := stored.Statement.Digest()
	for _, signature := range stored.Signatures {
		if signer, _ := client.RecoverSigner(digest, signature); signer == by {
			return &stored.Statement, signature
		}
	}
	return &stored.Statement, nil
}
