// Package intake bounds the bytes of the large bundles that strangers make an operator check, store and gossip.
//
// What is small always passes. What is large shares an allowance, and beyond that it needs the credit of those who signed it.
// Finding out that a stranger has none takes one signature.
package intake

import (
	"fmt"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/rlp"
	"golang.org/x/time/rate"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/credit"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/txsize"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

const (
	smallBundle      = 4 << 10
	bundlesPerSecond = 128 << 10
	bundlesAtOnce    = 512 << 10
	// maxOverdraft lets four operators accept a bundle at the same moment, and bounds how long one of them can make the others refuse.
	maxOverdraft = 3 * bundlesAtOnce
)

// Bundles is the allowance for large bundles. Every operator receives a bundle several times, and writes it to its disk, whether
// or not it ever runs. So gossiped bundles use the allowance too, which makes it one for the whole set. A nil Bundles admits all.
type Bundles struct {
	credit    *credit.Book
	now       func() time.Time
	allowance *rate.Limiter
}

// NewBundles makes a full allowance. It returns nil without a book.
func NewBundles(book *credit.Book, now func() time.Time) *Bundles {
	if book == nil {
		return nil
	}
	return &Bundles{credit: book, now: now, allowance: rate.NewLimiter(bundlesPerSecond, bundlesAtOnce)}
}

// Check finds out who has signed a bundle, as bundlepool.Pool.Check does.
type Check func(*sequence.Bundle) (*bundlepool.Entry, error)

// Admit refuses a large bundle for which there is neither allowance nor credit. Errors: bundlepool.ErrPoolFull, those of check.
func (in *Bundles) Admit(b *sequence.Bundle, check Check) error {
	size := sizeOf(b)
	if in == nil || size <= smallBundle || in.allowance.AllowN(in.now(), min(size, bundlesAtOnce)) {
		return nil
	}
	if in.mayCover(b) {
		e, err := check(b)
		if err != nil {
			return err
		}
		bytes := bytesOf(e)
		if in.credit.Uncovered(credit.Bytes, bytes) <= smallBundle {
			in.credit.Spend(credit.Bytes, bytes)
			return nil
		}
	}
	return fmt.Errorf("%w: too many large bundles have come, and its senders' credit does not cover its %d bytes: send it again in some seconds", bundlepool.ErrPoolFull, size)
}

// Gossiped counts a bundle that the pool has taken from another operator. That one has admitted it, so it may overdraw the allowance.
func (in *Bundles) Gossiped(b *sequence.Bundle, check Check) {
	if in.Admit(b, check) == nil {
		return
	}
	now := in.now()
	room := int(in.allowance.TokensAt(now)) + maxOverdraft
	in.allowance.ReserveN(now, max(0, min(sizeOf(b), bundlesAtOnce, room)))
}

// mayCover asks only about the largest transaction, which spares a stranger's bundle the other signatures and its hash.
func (in *Bundles) mayCover(b *sequence.Bundle) bool {
	var largest []byte
	for _, it := range b.Items {
		if len(it.Transaction) > len(largest) {
			largest = it.Transaction
		}
	}
	if len(largest) <= smallBundle {
		return true
	}
	sender, ok := senderOf(largest)
	return ok && in.credit.Uncovered(credit.Bytes, credit.Work{sender: uint64(len(largest))}) <= smallBundle
}

func sizeOf(b *sequence.Bundle) int {
	size := sizeOfTerms(b)
	for _, it := range b.Items {
		size += len(it.Transaction)
	}
	return size
}

func sizeOfTerms(b *sequence.Bundle) int {
	if b.Terms == nil {
		return 0
	}
	data, _ := rlp.EncodeToBytes(b.Terms) // every field has an RLP form
	return len(data)
}

// bytesOf returns what each account has signed. Anybody can add terms to the transactions of others, so only who has signed
// the whole bundle answers for them. Otherwise the zero address does, which has no credit.
func bytesOf(e *bundlepool.Entry) credit.Work {
	name, _ := e.Name()
	author := name.Owner
	if e.Bundle.Intent() != nil {
		author = e.Payer(0)
	}
	bytes := credit.Work{author: uint64(sizeOfTerms(e.Bundle))}
	for i, it := range e.Bundle.Items {
		bytes[e.Payer(i)] += uint64(len(it.Transaction))
	}
	return bytes
}

// Decode is false for anything but a transaction that is signed for a chain.
func Decode(data []byte) (*types.Transaction, bool) {
	tx := new(types.Transaction)
	if tx.UnmarshalBinary(data) != nil || txsize.Check(tx) != nil {
		return nil, false
	}
	signedForChain := !tx.IsDepositTx() && tx.Protected() && tx.ChainId().Sign() > 0
	return tx, signedForChain
}

func senderOf(data []byte) (common.Address, bool) {
	tx, signed := Decode(data)
	if !signed {
		return common.Address{}, false
	}
	sender, err := types.Sender(types.LatestSignerForChainID(tx.ChainId()), tx)
	return sender, err == nil
}
