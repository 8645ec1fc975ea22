package walletqueue

import (
	"cmp"
	"math/big"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

const (
	// lasting is how long a chain's queue must have been full before its tip is quoted. A burst only makes transactions wait.
	lasting = 5 * time.Second
	// goingHolds is how long a going tip counts if its operator does not lead again.
	goingHolds = time.Minute
)

// flood follows the turns that leave a chain's transactions out for lack of time. That others wait is no sign of one, because
// waiting behind a gap is free.
type flood struct {
	fullSince time.Time // zero if the last turn has left none out
	paid      []payment // oldest first
}

type payment struct {
	at  time.Time
	tip *big.Int
}

type goingTip struct {
	tip *big.Int // nil without a lasting flood
	at  time.Time
}

func (f *flood) isFull() bool { return !f.fullSince.IsZero() }

func (f *flood) notePayment(at time.Time, tip *big.Int) { f.paid = append(f.paid, payment{at, tip}) }

// endTurn returns the going tip, or nil.
func (f *flood) endTurn(now time.Time, full bool) *big.Int {
	if !full {
		*f = flood{}
		return nil
	}
	f.fullSince = cmp.Or(f.fullSince, now)
	for len(f.paid) > 1 && now.Sub(f.paid[0].at) > lasting { // the last one stays, as the queue may rest for longer
		f.paid = f.paid[1:]
	}
	if now.Sub(f.fullSince) < lasting || len(f.paid) == 0 {
		return nil
	}
	return slices.MinFunc(f.paid, func(a, b payment) int { return a.tip.Cmp(b.tip) }).tip
}

// GoingTip returns the lowest tip that has lately got into a chain's full queue, or 0 if any will do. It must not be changed.
func (q *Queue) GoingTip(id sequence.ChainID, now time.Time) *big.Int {
	stored, _ := q.going.Load(id)
	going, _ := stored.(goingTip)
	if going.tip == nil || now.Sub(going.at) > goingHolds {
		return common.Big0
	}
	return going.tip
}

// Outbid returns the tip to propose beside a going one: 10 % more, or 0 if that is 0.
func Outbid(going *big.Int) *big.Int { return fees.CeilDiv(fees.For(11, going), big.NewInt(10)) }
