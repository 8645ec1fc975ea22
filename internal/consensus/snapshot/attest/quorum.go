package attest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/rlp"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
)

var (
	// ErrTooFew says that no answer has the signatures of more than a third of the power.
	ErrTooFew = errors.New("too few operators attest the same state: more than a third of the power must")
	// ErrUntrusted says that the operators whom this node knows do not vouch for those that the peers name.
	ErrUntrusted = errors.New("the operators that this node knows do not vouch for the present set")
)

// Member is an operator.
type Member struct {
	Address common.Address
	Power   uint64
}

// Members are the operators of a set at one time, ascending by address.
type Members []Member

// MembersOf returns the operators of a set.
func MembersOf(set *operators.Set) (ms Members) {
	for _, o := range set.Operators() {
		ms = append(ms, Member{o.Address, o.Power})
	}
	return ms
}

// Hash identifies the members and their power.
func (ms Members) Hash() common.Hash { return crypto.Keccak256Hash(encode(ms)) }

// attest says whether the signers have more than a third of the power.
func (ms Members) attest(signers []common.Address) bool {
	var signed, total uint64
	for _, m := range ms {
		total += m.Power
		if slices.Contains(signers, m.Address) {
			signed += m.Power
		}
	}
	return signed > total/3
}

// Offer is the state of one operator's ledger.
type Offer struct {
	Members Members
	// The heights that its safe slot and its newest slot end with.
	Safe, Newest uint64
}

// Encode returns an offer as a Source does.
func (o *Offer) Encode() (Digest, []byte) {
	content := encode(o)
	return Digest{Hash: crypto.Keccak256Hash(content)}, content
}

// maxOffer has room for the largest set.
const maxOffer = 64 * operators.MaxOperators

func decodeOffer(a *answer) (*Offer, error) {
	o := new(Offer)
	if len(a.Content) > maxOffer || crypto.Keccak256Hash(a.Content) != a.Digest.Hash || rlp.DecodeBytes(a.Content, o) != nil {
		return nil, errors.New("its offer is malformed")
	}
	return o, nil
}

// Trust is what a node knows of the operators before it asks.
type Trust struct {
	Known Members // in its own ledger, or else at genesis
	// Pinned is the hash of the present members, which a person has checked. If set, Known does not count.
	Pinned common.Hash
}

// choose finds the present members in the offers, which are by signer. They must be named by
//   - more than a third of their own power, which has to attest all that follows;
//   - more than a third of the known power, or else anybody could invent a set;
//   - most signers. Operators that have left keep their keys, and may have a third of the known power.
//
// The heights of the result are ones that an honest operator has reached.
func (t *Trust) choose(offers map[common.Address]*Offer) (*Offer, error) {
	camps := map[common.Hash][]common.Address{}
	for signer, o := range offers {
		hash := o.Members.Hash()
		camps[hash] = append(camps[hash], signer)
	}
	var named strings.Builder
	for _, hash := range slices.SortedFunc(maps.Keys(camps), common.Hash.Cmp) {
		signers := camps[hash]
		members := offers[signers[0]].Members
		if !members.attest(signers) {
			continue
		}
		vouched := t.Pinned == (common.Hash{}) && t.Known.attest(signers) && 2*len(signers) > len(offers)
		if vouched || hash == t.Pinned {
			newest := members.reached(signers, func(a common.Address) uint64 { return offers[a].Newest })
			safe := members.reached(signers, func(a common.Address) uint64 { return offers[a].Safe })
			return &Offer{Members: members, Safe: min(safe, newest), Newest: newest}, nil
		}
		fmt.Fprintf(&named, "\n%d of %d peers name the operators %s:", len(signers), len(offers), hash)
		for _, m := range members {
			fmt.Fprintf(&named, "\n  %s power %d", m.Address, m.Power)
		}
	}
	if named.Len() == 0 {
		return nil, ErrTooFew
	}
	return nil, fmt.Errorf("%w%s", ErrUntrusted, &named)
}

// reached returns the greatest height that signers with more than a third of the power have reached.
func (ms Members) reached(signers []common.Address, height func(common.Address) uint64) uint64 {
	slices.SortFunc(signers, func(a, b common.Address) int { return cmp.Compare(height(b), height(a)) })
	for i, signer := range signers {
		if ms.attest(signers[:i+1]) {
			return height(signer)
		}
	}
	return 0
}

// Agree asks all peers for their Offer, and returns what follows from those. From then on the signatures of its
// members count. Errors: ErrTooFew, ErrUntrusted.
func (c *Client) Agree(ctx context.Context, q Question, t Trust) (agreed *Offer, _ error) {
	err := c.retry(ctx, func() (err error) {
		var notes report
		offers := map[common.Address]*Offer{}
		replies := c.askAll(ctx, q, true)
		for range c.peers {
			r := <-replies
			var o *Offer
			if r.err == nil {
				o, r.err = decodeOffer(r.answer)
			}
			if r.err != nil {
				notes.add(r.peer, "%v", r.err)
				continue
			}
			offers[r.signer] = o
			notes.add(r.peer, "operator %s is at height %d", r.signer, o.Newest)
		}
		agreed, err = t.choose(offers)
		return notes.explain(err)
	})
	if err != nil {
		return nil, err
	}
	c.members = agreed.Members
	return agreed, nil
}

// Get finds the attested digest of an answer. It then asks one peer after the other for the content, until
// check accepts one as that of the digest. Errors: ErrTooFew.
func (c *Client) Get(ctx context.Context, q Question, check func(hash common.Hash, content []byte) error) error {
	return c.retry(ctx, func() error {
		digest, err := c.digest(ctx, q)
		if err != nil {
			return err
		}
		// A peer that is slow or lies is asked last from then on.
		slices.SortStableFunc(c.peers, func(a, b *peer) int { return cmp.Compare(a.cost, b.cost) })
		var notes report
		for _, p := range c.peers {
			began := c.cfg.Clock.Now()
			r := c.ask(ctx, p, q, true)
			p.cost = c.cfg.Clock.Since(began)
			if r.err == nil && uint64(len(r.Content)) > digest.Limit {
				r.err = fmt.Errorf("it sends %d bytes, attested are at most %d", len(r.Content), digest.Limit)
			}
			if r.err == nil {
				r.err = check(digest.Hash, r.Content)
			}
			if r.err == nil {
				return nil
			}
			p.cost += c.cfg.Patience
			notes.add(p, "%v", r.err)
		}
		return notes.explain(errors.New("no peer sends what the operators attest"))
	})
}

// digest does not wait for further peers once a digest is attested.
func (c *Client) digest(ctx context.Context, q Question) (Digest, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var notes report
	signers := map[Digest][]common.Address{}
	replies := c.askAll(ctx, q, false)
	for range c.peers {
		r := <-replies
		if r.err != nil {
			notes.add(r.peer, "%v", r.err)
			continue
		}
		signers[r.Digest] = append(signers[r.Digest], r.signer)
		if c.members.attest(signers[r.Digest]) {
			return r.Digest, nil
		}
		notes.add(r.peer, "operator %s attests %s", r.signer, r.Digest.Hash.TerminalString())
	}
	return Digest{}, notes.explain(ErrTooFew)
}

// An honest peer may be a slot behind, or may not have noticed yet that this node has stopped.
const (
	attempts   = 3
	retryPause = time.Second
)

func (c *Client) retry(ctx context.Context, try func() error) error {
	for attempt := 1; ; attempt++ {
		err := try()
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err == nil || attempt == attempts {
			return err
		}
		if err := c.cfg.Clock.SleepCtx(ctx, retryPause); err != nil {
			return err
		}
	}
}

// report says what each peer has answered.
type report []string

func (r *report) add(p *peer, format string, args ...any) {
	*r = append(*r, "\npeer "+p.address+": "+fmt.Sprintf(format, args...))
}

func (r *report) explain(err error) error {
	if err == nil {
		return nil
	}
	slices.Sort(*r)
	return fmt.Errorf("%w%s", err, strings.Join(*r, ""))
}
