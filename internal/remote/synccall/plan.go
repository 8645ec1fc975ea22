package synccall

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

// Plan is what all carriers of an execution have in common.
type Plan struct {
	Router Router      // is not encoded
	Digest common.Hash // of the intent, or the hash of the transaction
	Time   uint64
	Gas    uint32
	Places []Place // the home chain's first
	Tape   []Hop
}

// Place is where a chain's part has its Joined.
type Place struct {
	Chain, Number uint64
	LogIndex      uint32
}

// Kind of a hop.
type Kind uint8

// Call and Return pass control to another chain. The others change nothing there.
const (
	Call Kind = iota
	Return
	Read       // a static call
	ReadFail   // one that reverts
	Fail       // a call that reverts
	Unanswered // a static call during discovery
)

// Hop is a call or its return, from one chain to another.
type Hop struct {
	Kind Kind
	// Depth counts the reads and failing calls within which it is made.
	Depth uint8
	To    uint8 // index of a place
	// LogIndex is of the message that brings a Call's parcel, in its source's block.
	LogIndex uint32
	Request  []byte // empty in a Return
	Result   []byte // empty in a Call
}

const hopHeader = 11

// ErrMalformed says that bytes are no plan, request or carrier.
var ErrMalformed = errors.New("malformed")

// Encode returns the form that the router reads.
func (p *Plan) Encode() []byte {
	be := binary.BigEndian
	out := be.AppendUint32(be.AppendUint64(p.Digest.Bytes(), p.Time), p.Gas)
	out = append(out, uint8(len(p.Places)))
	for _, at := range p.Places {
		out = be.AppendUint32(be.AppendUint64(be.AppendUint64(out, at.Chain), at.Number), at.LogIndex)
	}
	for _, h := range p.Tape {
		out = be.AppendUint32(append(out, uint8(h.Kind), h.Depth, h.To), h.LogIndex)
		out = be.AppendUint16(be.AppendUint16(out, uint16(len(h.Request))), uint16(len(h.Result)))
		out = append(append(out, h.Request...), h.Result...)
	}
	return out
}

// DecodePlan reads a plan, and checks that control passes in its tape as in one call stack.
func DecodePlan(data []byte) (*Plan, error) {
	r := reader{rest: data}
	p := &Plan{Digest: common.BytesToHash(r.take(32)), Time: r.number(8), Gas: uint32(r.number(4))}
	for range r.number(1) {
		p.Places = append(p.Places, Place{r.number(8), r.number(8), uint32(r.number(4))})
	}
	for len(r.rest) > 0 {
		h := Hop{Kind: Kind(r.number(1)), Depth: uint8(r.number(1)), To: uint8(r.number(1)), LogIndex: uint32(r.number(4))}
		request, result := r.number(2), r.number(2)
		h.Request, h.Result = r.take(int(request)), r.take(int(result))
		p.Tape = append(p.Tape, h)
	}
	if r.short {
		return nil, fmt.Errorf("%w plan: it ends too early", ErrMalformed)
	}
	_, err := p.Sources()
	return p, err
}

// Sources returns the place that each hop comes from. It fails for a tape that the router would not load.
func (p *Plan) Sources() ([]uint8, error) {
	if len(p.Places) == 0 || len(p.Places) > intent.MaxChains {
		return nil, fmt.Errorf("%w plan: %d places", ErrMalformed, len(p.Places))
	}
	sources := make([]uint8, len(p.Tape))
	var callers []uint8
	waiting := []uint8{0} // the chain with control, then those that prove something for the one before
	for i, h := range p.Tape {
		depth := int(h.Depth)
		if !p.mayComeNext(h, waiting, callers) {
			return nil, fmt.Errorf("%w plan: hop %d does not follow on those before it", ErrMalformed, i)
		}
		sources[i] = waiting[depth]
		switch h.Kind {
		case Call:
			callers = append(callers, sources[i])
		case Return:
			callers = callers[:len(callers)-1]
		default:
			depth++
		}
		waiting = append(waiting[:depth], h.To)
	}
	return sources, nil
}

// mayComeNext says whether a hop can follow those that have left these places waiting, and these callers without a return.
func (p *Plan) mayComeNext(h Hop, waiting, callers []uint8) bool {
	depth := int(h.Depth)
	switch {
	case h.Kind > Unanswered, int(h.To) >= len(p.Places), depth >= len(waiting): // out of range
		return false
	case slices.Contains(waiting[:depth+1], h.To): // its destination is busy
		return false
	case h.Kind <= Return && depth > 0: // control does not pass within a read or a failing call
		return false
	case h.Kind == Return:
		return len(callers) > 0 && callers[len(callers)-1] == h.To
	default:
		return true
	}
}

// reader reads packed fields. Past the end they are empty.
type reader struct {
	rest  []byte
	short bool
}

func (r *reader) take(n int) (out []byte) {
	if n > len(r.rest) {
		r.rest, r.short = nil, true
		return nil
	}
	out, r.rest = r.rest[:n:n], r.rest[n:]
	return out
}

func (r *reader) number(size int) (n uint64) {
	for _, b := range r.take(size) {
		n = n<<8 | uint64(b)
	}
	return n
}
