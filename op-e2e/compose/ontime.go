package compose

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/generator"
)

// In slots, so that a longer block time makes every wait more patient.
const (
	// onTimeSlots is the age up to which a head is on time: its own slot, and one that a change of leader delays.
	onTimeSlots = 2
	// glanceSlots show whether late heads catch up.
	glanceSlots = 5
	// patienceSlots is how long a wait goes on while late heads gain nothing.
	patienceSlots = 45
)

// timekeeper judges whether a devnet's heads keep up with the clock.
type timekeeper struct {
	slot time.Duration
	// oldest gives the timestamp of the oldest head.
	oldest func(context.Context) (time.Time, error)
	advice string
	say    func(format string, args ...any)
}

// timekeeper watches all chains at some nodes, but for one chain that has yet to join (0: none).
func (d *Devnet) timekeeper(nodes []operator, joining uint64) *timekeeper {
	l := d.layout
	return &timekeeper{
		slot: d.slot, say: d.say,
		oldest: func(ctx context.Context) (time.Time, error) { return d.reach.oldestHead(ctx, nodes, joining) },
		advice: fmt.Sprintf("this machine is too slow or too busy for %d nodes with %d chains and blocks of %d s: stop its other work, "+
			"or run make devnet-down, and make devnet-up with BLOCK_TIME=%d or with fewer OPERATORS, FOLLOWERS or CHAINS",
			len(l.nodes()), len(l.ChainIDs), l.BlockTime, min(2*l.BlockTime, maxBlockTime)),
	}
}

// reading is the oldest head at some time.
type reading struct{ at, head time.Time }

func (r reading) age() time.Duration { return max(r.at.Sub(r.head), 0).Truncate(time.Second) }

func (k *timekeeper) read(ctx context.Context) (reading, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	at := time.Now() // before the calls, whose time would count as age
	head, err := k.oldest(ctx)
	return reading{at, head}, err
}

func (k *timekeeper) onTime(r reading) bool { return r.age() <= onTimeSlots*k.slot }

// trend says what the heads did between two readings. It is an error if they will not be on time by themselves.
func (k *timekeeper) trend(from, to reading) (string, error) {
	took, gained := to.at.Sub(from.at).Round(time.Second), from.age()-to.age()
	switch {
	case k.onTime(to):
		return fmt.Sprintf("heads are on time: the oldest is %v old", to.age()), nil
	case gained >= k.slot:
		left := time.Duration(float64(took) * float64(to.age()) / float64(gained))
		return fmt.Sprintf("heads are %v old and catching up: on time in about %v", to.age(), left.Round(time.Second)), nil
	case !to.head.After(from.head):
		return "", fmt.Errorf("heads are %v old and have not moved for %v: make devnet-status shows who is down, and make devnet-logs why; if nobody is, %s",
			to.age(), took, k.advice)
	case gained > -k.slot:
		return "", fmt.Errorf("heads are %v old and not catching up: %s", to.age(), k.advice)
	}
	return "", fmt.Errorf("heads are %v old and falling behind, by %v in the last %v: %s", to.age(), -gained, took, k.advice)
}

// glance says in a line how the heads do. It takes a few slots if they are late.
func (k *timekeeper) glance(ctx context.Context) (string, error) {
	from, err := k.read(ctx)
	to := from
	if err == nil && !k.onTime(from) {
		if !generator.Sleep(ctx, glanceSlots*k.slot) {
			return "", context.Cause(ctx)
		}
		to, err = k.read(ctx)
	}
	if err != nil {
		return "", err
	}
	return k.trend(from, to)
}

// await waits until the heads are on time, for as long as they catch up, and returns their last age.
func (k *timekeeper) await(ctx context.Context) (time.Duration, error) {
	var judged, told, last reading
	for answered := time.Now(); ; {
		now, err := k.read(ctx)
		switch {
		case err != nil && time.Since(answered) >= patienceSlots*k.slot:
			return last.age(), fmt.Errorf("waiting for heads on time: %w", err)
		case err != nil: // a node may be restarting
		case k.onTime(now):
			return now.age(), k.tell(now, now)
		default:
			answered, last = now.at, now
			judged, told = cmp.Or(judged, now), cmp.Or(told, now)
			if now.at.Sub(judged.at) >= patienceSlots*k.slot {
				if _, err := k.trend(judged, now); err != nil {
					return now.age(), err
				}
				judged = now
			}
			if now.at.Sub(told.at) >= 2*glanceSlots*k.slot {
				if k.tell(told, now) != nil { // too short a time for a verdict
					k.say("heads are %v old", now.age())
				}
				told = now
			}
		}
		if !generator.Sleep(ctx, k.slot/2) {
			return last.age(), fmt.Errorf("waiting for heads on time, which are %v old: %w", last.age(), context.Cause(ctx))
		}
	}
}

func (k *timekeeper) tell(from, to reading) error {
	line, err := k.trend(from, to)
	if err == nil {
		k.say("%s", line)
	}
	return err
}
