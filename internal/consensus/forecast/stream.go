package forecast

import (
	"errors"
	"hash/maphash"
	"maps"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/rlp"
)

// Limits of one stream. Voters run the rest of a larger subblock when it is proposed.
const (
	MaxBytes         = 4 << 20
	MaxFragmentBytes = 32 << 10
	maxItems         = 1 << 17 // of RLP, each of which takes memory once it is decoded
	maxFragments     = 2048
	// MaxAge is for how long after its begin a stream is carried and kept. It outlasts any fill and its round.
	MaxAge = time.Minute
)

// Fragment is a piece of a stream's bytes.
type Fragment struct {
	Parent common.Hash // of the subblock
	Began  uint64      // when the stream did, in Unix milliseconds. It tells a leader's streams apart
	Index  uint64
	Data   []byte
}

// Inbox has the newest stream of each operator: one may begin before a voter knows who leads. The zero value is empty. Safe
// for concurrent use.
type Inbox struct {
	mu      sync.Mutex
	streams map[common.Address]*Stream
}

// Take keeps a fragment, without decoding it.
func (in *Inbox) Take(from common.Address, f Fragment) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.streams == nil {
		in.streams = map[common.Address]*Stream{}
	}
	s := in.streams[from]
	if s == nil || f.Began > s.began {
		maps.DeleteFunc(in.streams, func(_ common.Address, old *Stream) bool {
			return old.began+uint64(MaxAge.Milliseconds()) < f.Began
		})
		s = &Stream{parent: f.Parent, began: f.Began, waiting: map[uint64][]byte{}, sums: map[uint64]uint64{}}
		in.streams[from] = s
	}
	if f.Began == s.began && f.Parent == s.parent {
		s.take(f)
	}
}

// Stream returns a leader's stream of the subblock after a parent, nil if there is none.
func (in *Inbox) Stream(leader common.Address, parent common.Hash) *Stream {
	in.mu.Lock()
	defer in.mu.Unlock()
	if s := in.streams[leader]; s != nil && s.parent == parent {
		return s
	}
	return nil
}

// Stream is a voter's end of one forecast. It stalls at a fragment that is lost, and ends at one that is malformed.
// It also ends if its leader has signed two fragments with one index, so that it cannot mislead only some voters. Safe for concurrent use.
type Stream struct {
	parent common.Hash
	began  uint64

	mu       sync.Mutex
	waiting  map[uint64][]byte // by index: fragments overtake each other across sentries
	sums     map[uint64]uint64 // of all fragments that have come, by index
	next     uint64            // the first index that has not come
	received int               // bytes
	items    int
	unread   []byte
	forecast *Forecast // nil until the header is read
	closed   bool
}

// sumSeed is secret, so no leader can make two fragments with one sum.
var sumSeed = maphash.MakeSeed()

func (s *Stream) take(f Fragment) {
	s.mu.Lock()
	defer s.mu.Unlock()
	sum := maphash.Bytes(sumSeed, f.Data)
	earlier, repeated := s.sums[f.Index]
	if repeated && earlier != sum {
		s.closed = true
	}
	tooLong := f.Index >= maxFragments || s.received+len(f.Data) > MaxBytes
	if s.closed || repeated || tooLong {
		return
	}
	s.received += len(f.Data)
	s.waiting[f.Index], s.sums[f.Index] = f.Data, sum
	for s.waiting[s.next] != nil {
		s.unread = append(s.unread, s.waiting[s.next]...)
		delete(s.waiting, s.next)
		s.next++
	}
}

// Forecast returns what has come so far, nil before the header. The same pointer means that nothing is new.
func (s *Stream) Forecast() *Forecast {
	s.mu.Lock()
	defer s.mu.Unlock()
	for !s.closed {
		_, _, rest, err := rlp.Split(s.unread)
		if err != nil { // the next item is not complete
			break
		}
		err = s.read(s.unread[:len(s.unread)-len(rest)])
		s.unread = rest
		s.closed = err != nil || s.forecast.End != nil
	}
	return s.forecast
}

func (s *Stream) read(item []byte) error {
	s.items += countItems(item)
	if s.items > maxItems {
		return errors.New("too many items")
	}
	if s.forecast == nil {
		var h Header
		if err := rlp.DecodeBytes(item, &h); err != nil {
			return err
		}
		s.forecast = &Forecast{Header: h}
		return nil
	}
	var p part
	if err := rlp.DecodeBytes(item, &p); err != nil {
		return err
	}
	if len(p.Steps) == 0 && p.End == nil {
		return errors.New("an empty part")
	}
	s.forecast = &Forecast{Header: s.forecast.Header, Steps: append(s.forecast.Steps, p.Steps...), End: p.End}
	return nil
}

// countItems counts strings and lists at any depth, up to the first that is malformed or too many.
func countItems(data []byte) (n int) {
	for ; len(data) > 0 && n <= maxItems; n++ {
		kind, content, rest, err := rlp.Split(data)
		if err != nil {
			break
		}
		left := len(rest)
		if kind == rlp.List { // its items come next
			left += len(content)
		}
		data = data[len(data)-left:]
	}
	return n
}

// Close has Forecast stay as it was last returned.
func (s *Stream) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
}
