package service

import (
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
)

// listeners receive each committed subblock, one after the other.
type listeners []slots.Listener

func (l listeners) SubblockCommitted(c slots.Committed) {
	for _, to := range l {
		to.SubblockCommitted(c)
	}
}

// observer passes on what happened, and has the bundle pool saved and cleaned after each slot.
type observer struct {
	to     []slots.Observer
	sealed chan sequence.Slot
}

func (o *observer) SlotFailed(slot sequence.Slot, err error) {
	for _, to := range o.to {
		to.SlotFailed(slot, err)
	}
}

func (o *observer) SlotSealed(r slots.Report) {
	for _, to := range o.to {
		to.SlotSealed(r)
	}
	select {
	case o.sealed <- r.Slot:
	default: // another slot waits already, and the next save covers this one too
	}
}
