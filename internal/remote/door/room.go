package door

import (
	"slices"
	"sync"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/overload"
)

const (
	// roomSize bounds the bytes of the requests that arrive, wait or run. Parsing makes several copies of each.
	roomSize = 32 << 20
	// modest is the size of a request with the largest transaction. There is half as much room again for those, as requests that
	// run cannot make way.
	modest = 320 << 10
	// free is how much of each request is not counted. Its connection takes more than that.
	free = 4 << 10
)

// chunk holds a part of a large request. Chunks are used again, so that uploads which are dropped leave no garbage.
type chunk [16 << 10]byte

var chunks = sync.Pool{New: func() any { return new(chunk) }}

var errNoRoom = overload.Refusal("this node holds too many large requests, and has not run this one: send it again in a second")

// room counts requests' bytes as they arrive: a declared length would let a caller take room without sending anything. When it is
// full, the caller who holds most loses a request. So nobody keeps others out with uploads that never end.
type room struct {
	mu       sync.Mutex
	total    int
	byCaller map[string]int
	waiting  map[*body]struct{} // those that count, and can make way
}

func newRoom() *room { return &room{byCaller: map[string]int{}, waiting: map[*body]struct{}{}} }

// body is the text of one request. The room may drop it at any time until it is kept.
type body struct {
	room    *room
	caller  string
	text    []byte   // its start, or after peek all of it
	rest    []*chunk // all are full but the last
	size    int
	counted int
	dropped bool
	onDrop  func() // may be nil
}

func (r *room) begin(caller string) *body { return &body{room: r, caller: caller} }

// Write implements io.Writer. It never fails, since a caller who is still sending would see a reset in place of the refusal.
func (b *body) Write(p []byte) (int, error) {
	b.room.mu.Lock()
	defer b.room.mu.Unlock()
	if !b.dropped && b.growTo(b.size+len(p)) {
		b.append(p)
	}
	return len(p), nil
}

func (b *body) append(p []byte) {
	if b.size+len(p) <= free {
		b.text = append(b.text, p...)
		b.size += len(p)
		return
	}
	for len(p) > 0 {
		used := (b.size - len(b.text)) % len(chunk{})
		if used == 0 {
			b.rest = append(b.rest, chunks.Get().(*chunk))
		}
		n := copy(b.rest[len(b.rest)-1][used:], p)
		b.size += n
		p = p[n:]
	}
}

// join returns the text in one piece.
func (b *body) join() []byte {
	b.text = slices.Grow(b.text, b.size-len(b.text))
	for _, c := range b.rest {
		b.text = append(b.text, c[:min(len(c), b.size-len(b.text))]...)
	}
	b.recycle()
	return b.text
}

func (b *body) recycle() {
	for _, c := range b.rest {
		chunks.Put(c)
	}
	b.rest = nil
}

// reserve counts bytes that its caller has elsewhere, if there is room for them.
func (b *body) reserve(size int) bool {
	b.room.mu.Lock()
	defer b.room.mu.Unlock()
	defer delete(b.room.waiting, b)
	return b.growTo(size)
}

// waitWith also counts what the body's wait keeps in memory. giveUp ends that wait, if the room drops the body.
func (b *body) waitWith(size int, giveUp func()) {
	b.room.mu.Lock()
	defer b.room.mu.Unlock()
	b.onDrop = giveUp
	if b.dropped {
		giveUp()
		return
	}
	b.growTo(b.size + size)
}

func (b *body) growTo(size int) bool {
	r, more := b.room, size-free-b.counted
	if more <= 0 {
		return true
	}
	b.add(more)
	r.waiting[b] = struct{}{}
	most := roomSize
	if size <= modest {
		most += roomSize / 2
	}
	for r.total > most && !b.dropped {
		r.greediest(b).drop()
	}
	return !b.dropped
}

// greediest returns the largest request of the caller who holds most. Of one caller's, it is the one that grows: the others may
// be complete.
func (r *room) greediest(growing *body) *body {
	worst := growing
	for b := range r.waiting {
		holds, most := r.byCaller[b.caller], r.byCaller[worst.caller]
		winsTie := worst != growing && b.counted > worst.counted
		if holds > most || holds == most && winsTie {
			worst = b
		}
	}
	return worst
}

func (b *body) add(size int) {
	r := b.room
	b.counted += size
	r.total += size
	r.byCaller[b.caller] += size
	if r.byCaller[b.caller] == 0 {
		delete(r.byCaller, b.caller)
	}
}

func (b *body) drop() {
	b.add(-b.counted)
	delete(b.room.waiting, b)
	b.recycle()
	b.text, b.size, b.dropped = nil, 0, true
	if b.onDrop != nil {
		b.onDrop()
	}
}

// peek returns the text so far, for a moment. It is false if that was dropped.
func (b *body) peek() ([]byte, bool) {
	b.room.mu.Lock()
	defer b.room.mu.Unlock()
	return b.join(), !b.dropped
}

// keep stops the room from dropping the body. It is false if that is too late.
func (b *body) keep() bool {
	b.room.mu.Lock()
	defer b.room.mu.Unlock()
	delete(b.room.waiting, b)
	return !b.dropped
}

// handOver gives a kept body's text to its parser. It counts until release, for the copies that the parser makes.
func (b *body) handOver() []byte {
	b.room.mu.Lock()
	defer b.room.mu.Unlock()
	text := b.join()
	b.text = nil
	return text
}

func (b *body) release() {
	b.room.mu.Lock()
	defer b.room.mu.Unlock()
	b.drop()
}
