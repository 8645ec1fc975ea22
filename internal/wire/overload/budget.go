package overload

import (
	"math"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/limits"
)

const (
	// A slot makes dozens of calls, one after the other. These are the delays that each may have: while blocks are on time, and
	// for a while after one was late.
	tolerated, toleratedWhenLate = 25 * time.Millisecond, 5 * time.Millisecond
	lateFor                      = 10 * time.Second

	// stepEvery is how often the seats change, by these factors.
	stepEvery    = 100 * time.Millisecond
	shrink, grow = 0.5, 1.5
	// relax is how much of its way back to the usual seats a budget goes in a step, while nobody waits. Seats that cheap requests
	// have earned would otherwise let a burst of heavy ones in.
	relax = 0.02

	// scarcest is the part of a seat that is left for the rationed classes, while a client is starved or blocks stay late.
	scarcest = 0.1
	// mostSaved bounds the time that a part of a seat can save up, or owe. A long call must not close its lane for seconds.
	mostSaved = 50 * time.Millisecond

	// standsAfter is how long a queue has to last to be more than a burst.
	standsAfter = 100 * time.Millisecond
	// Slots may have the seats for this share of the time, and for so long on end. A node that catches up still serves users.
	slotsShare, slotsBurst = 0.8, time.Second
)

// signals are what a lane's budget follows.
type signals struct {
	// delay is how long a call that needs no work waits for a processor.
	delay time.Duration
	// late says that a block is overdue, for whatever reason.
	late bool
	// working is the number of chains whose slots need a processor now.
	working int
}

// demand is what a lane has seen of its users.
type demand struct {
	// waited says that a request has found no seat, and most is how many have had one at a time. Both count from the last step.
	waited bool
	most   int
	// thronged says that many of the rationed classes have come, whether or not they had to wait.
	thronged bool
	// worked is the time in which the rationed classes have had seats, since the last signals.
	worked time.Duration
	// queued is for how long the queue has not been empty.
	queued time.Duration
}

// budget says how many requests of a lane may work at a time. It does no I/O and reads no clock.
type budget struct {
	cores int
	seats float64
	// lent is the share of the seats that slots have now, and lendable for how much longer they may.
	lent     float64
	lendable time.Duration
	// saved is the time for which the rationed classes may work, while there is only a part of a seat.
	saved time.Duration

	followed, stepped, lateAt time.Time
}

func newBudget(cores int) budget {
	b := budget{cores: cores}
	b.seats = b.usual()
	return b
}

// least does not grow with op-node's cores, as a client may have fewer.
func (b *budget) least() float64 { return float64(min(2, b.cores)) }

// usual keeps all cores busy while some answers are on their way.
func (b *budget) usual() float64 { return float64(b.cores + 2) }

// limit is the number of seats that requests may have now.
func (b *budget) limit() int { return int(math.Ceil(math.Floor(max(1, b.seats)) * (1 - b.lent))) }

// admits is false for a rationed class that has used its part of a seat.
func (b *budget) admits(of Class) bool { return b.saved >= 0 || !terms[of].rationed }

// atRest says that no step changes anything until requests crowd.
func (b *budget) atRest() bool { return b.seats == b.usual() && b.lent == 0 }

// follow takes in the signals of a moment. It says whether it has made a step.
func (b *budget) follow(now time.Time, s signals, d demand) (stepped bool) {
	if s.late {
		b.lateAt = now
	}
	elapsed := min(now.Sub(b.followed), time.Minute)
	b.followed = now
	b.lend(elapsed, s.working, d.queued >= standsAfter)
	b.save(elapsed, d.worked)
	if now.Sub(b.stepped) < stepEvery {
		return false
	}
	b.stepped = now
	b.step(s, now.Sub(b.lateAt) < lateFor, d)
	return true
}

func (b *budget) lend(elapsed time.Duration, working int, queueStands bool) {
	if b.lent > 0 {
		b.lendable -= elapsed
	}
	b.lendable = min(b.lendable+time.Duration(slotsShare*float64(elapsed)), slotsBurst)
	b.lent = 0
	if queueStands && b.lendable > 0 {
		b.lent = min(1, float64(working)/float64(b.cores))
	}
}

func (b *budget) save(elapsed, worked time.Duration) {
	if b.seats >= 1 {
		b.saved = 0
		return
	}
	b.saved += time.Duration(b.seats*float64(elapsed)) - worked
	b.saved = min(max(b.saved, -mostSaved), mostSaved)
}

func (b *budget) step(s signals, wasLate bool, d demand) {
	used := min(b.seats, float64(max(1, d.most)))
	tooSlow := s.delay > tolerated
	starved := s.delay > limits.Allowance || s.late && tooSlow
	switch {
	case starved && (d.waited || d.thronged):
		b.seats = max(scarcest, shrink*used)
	case tooSlow, wasLate && s.delay > toleratedWhenLate:
		b.seats = max(min(b.seats, b.least()), shrink*used)
	case b.seats < 1:
		b.seats += scarcest / 2
	case b.lent > 0: // the delay says nothing of what the seats would cost
	case d.waited && wasLate:
		b.seats++
	case d.waited:
		b.seats *= grow
	default:
		b.seats += relax * (b.usual() - b.seats)
		if away := b.seats - b.usual(); away > -1 && away < 1 {
			b.seats = b.usual()
		}
	}
}
