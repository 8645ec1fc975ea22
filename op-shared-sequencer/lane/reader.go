package lane

import (
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	lru "github.com/hashicorp/golang-lru/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/keys"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/envelope"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/threshold"
)

// Reader checks and opens envelopes. It remembers its results, because an operator meets each envelope several times.
// No result depends on what it remembers. It is safe for concurrent use.
type Reader struct {
	keys        memo[*threshold.Key]
	signatures  memo[struct{}]
	ciphertexts memo[*threshold.Ciphertext]
	messages    memo[[]byte]
	bundles     memo[*Decrypted]
}

// NewReader makes a reader.
func NewReader() *Reader {
	return &Reader{
		newMemo[*threshold.Key](8), newMemo[struct{}](maxWaiting + MaxQueue), newMemo[*threshold.Ciphertext](maxWaiting + MaxQueue),
		newMemo[[]byte](MaxQueue), newMemo[*Decrypted](MaxQueue),
	}
}

// memo has the newest results of a function, by the hash of its arguments.
type memo[T any] struct {
	results *lru.Cache[common.Hash, func() (T, error)]
}

func newMemo[T any](size int) memo[T] { return memo[T]{newCache[common.Hash, func() (T, error)](size)} }

func (m memo[T]) get(f func() (T, error), arguments ...[]byte) (T, error) {
	key := crypto.Keccak256Hash(arguments...)
	result, ok := m.results.Get(key)
	if !ok {
		result = sync.OnceValues(f)
		m.results.Add(key, result)
	}
	value, err := result()
	if errors.Is(err, keys.ErrAway) {
		m.results.Remove(key)
	}
	return value, err
}

func newCache[K comparable, V any](size int) *lru.Cache[K, V] {
	c, err := lru.New[K, V](size)
	if err != nil { // sizes are constants above 0
		panic(err)
	}
	return c
}

// check says whether an envelope is its sender's, and may be given shares.
func (r *Reader) check(id common.Hash, e *envelope.Envelope, k *Key) error {
	_, err := r.signatures.get(func() (struct{}, error) { return struct{}{}, e.CheckSignature() }, id[:], e.Signature[:])
	if err == nil {
		_, err = r.ciphertext(id, e, k)
	}
	return err
}

func (r *Reader) ciphertext(id common.Hash, e *envelope.Envelope, k *Key) (*threshold.Ciphertext, error) {
	return r.ciphertexts.get(func() (*threshold.Ciphertext, error) {
		key, err := r.keys.get(func() (*threshold.Key, error) { return threshold.ParseKey(k.Commitments) }, k.Commitments)
		if err != nil {
			return nil, err
		}
		return key.Check(e.Label(), e.Ciphertext)
	}, id[:], k.Commitments)
}

// combine returns an entry's message. Errors: those of threshold.Ciphertext.Combine.
func (r *Reader) combine(e *Entry, k *Key, shares []threshold.Share) ([]byte, error) {
	c, err := r.ciphertext(e.ID, e.Envelope, k)
	if err != nil {
		return nil, err
	}
	return r.messages.get(func() ([]byte, error) { return c.Combine(shares) }, e.ID[:], k.ID[:], encode(shares))
}

// Proven says whether a share for an entry was made with the part of the key that it names.
func (r *Reader) Proven(e *Entry, k *Key, s threshold.Share) bool {
	c, err := r.ciphertext(e.ID, e.Envelope, k)
	return err == nil && c.CheckShare(s)
}

// Decrypted is a bundle that was in an envelope.
type Decrypted struct {
	*bundlepool.Entry
	Envelope common.Hash
	// Relays is for how many messages of its relay steps the envelope has gas.
	Relays int
	// Sender has signed the envelope.
	Sender common.Address
}

// bundle returns the bundle of an open entry. An error is its sender's fault.
func (r *Reader) bundle(e *Entry) (*Decrypted, error) {
	return r.bundles.get(func() (*Decrypted, error) {
		b, err := unpack(&e.Envelope.Header, e.Message)
		if err != nil {
			return nil, err
		}
		valid, err := bundlepool.Valid(b)
		if err != nil {
			return nil, err
		}
		left := e.Envelope.Gas
		for _, tx := range valid.Transactions {
			if tx == nil {
				continue
			}
			if tx.Gas() > left {
				return nil, fmt.Errorf("the gas limits of its transactions are above the %d of its envelope", e.Envelope.Gas)
			}
			left -= tx.Gas()
		}
		return &Decrypted{valid, e.ID, int(left / envelope.RelayGas), e.Envelope.Sender}, nil
	}, e.ID[:])
}

// unpack reads the bundle in a message, and compares it with what its envelope says.
func unpack(h *envelope.Header, message []byte) (*sequence.Bundle, error) {
	data, err := envelope.Unpad(message)
	if err != nil {
		return nil, err
	}
	b, err := sequence.DecodeBundle(data)
	if err != nil {
		return nil, err
	}
	chains := slices.Sorted(slices.Values(b.Chains()))
	switch t := b.Terms; {
	case len(b.Items) > envelope.MaxItems:
		return nil, fmt.Errorf("it has %d items, expected at most %d", len(b.Items), envelope.MaxItems)
	case b.Hash() != h.Bundle || uint64(b.Expiry) != h.Expiry || !slices.EqualFunc(chains, h.Chains, func(a sequence.ChainID, b uint64) bool { return uint64(a) == b }):
		return nil, errors.New("its hash, last slot or chains are not those of its envelope")
	case t != nil && asksForPlace(t):
		return nil, errors.New("an encrypted bundle has its place already: expected no first slot, replacement ID, rebate or transaction to follow")
	case t.Cost() > envelope.MaxConditionCost:
		return nil, fmt.Errorf("its conditions cost %d, expected at most %d", t.Cost(), envelope.MaxConditionCost)
	}
	return b, nil
}

// asksForPlace says whether terms have a say in where a bundle runs.
func asksForPlace(t *sequence.Terms) bool {
	isBackrun := t.Rebate != 0 || t.Follows != (common.Hash{})
	return t.First != 0 || t.ReplacementID != (common.Hash{}) || isBackrun
}
