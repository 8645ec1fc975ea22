package ration

import (
	"context"
	"encoding/json"
	"net/netip"
	"reflect"
	"strings"
	"sync"

	gethrpc "github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
)

const (
	// MaxHeld bounds the bytes of an RPC's large answers.
	MaxHeld = 128 << 20
	// SmallAnswer is the most for which there is half as much room again, so that large answers do not shut out ordinary ones.
	SmallAnswer = 64 << 10
	// tinyAnswer is hardly longer than its refusal would be.
	tinyAnswer = 1 << 10
)

// Answers counts the results and errors that callers have yet to take.
type Answers struct {
	terms Terms
	most  int

	mu    sync.Mutex
	total int
	of    map[netip.Prefix]int
}

// NewAnswers has room for so many bytes of large answers.
func NewAnswers(most int, terms Terms) *Answers {
	return &Answers{terms: terms, most: most, of: map[netip.Prefix]int{}}
}

// Claim is one answer's part of Answers. It is for one goroutine at a time.
type Claim struct {
	in      *Answers
	from    netip.Prefix
	limited bool
	size    int
}

// Claim begins an empty one for the caller of ctx.
func (a *Answers) Claim(ctx context.Context) *Claim {
	from, limited := a.terms.caller(ctx)
	return &Claim{in: a, from: from, limited: limited}
}

// Grow counts further bytes, if there is room for them.
func (c *Claim) Grow(bytes int) error {
	a := c.in
	room := a.most
	if c.size+bytes <= SmallAnswer {
		room += room / 2
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.total+bytes > room || c.limited && a.of[c.from]+bytes > room/2 {
		return a.refusal()
	}
	c.add(bytes)
	return nil
}

func (a *Answers) refusal() *client.Error {
	return a.terms.busy("this node holds too many large answers, for your address or in all; try again")
}

// Overdraw counts further bytes, whatever room there is.
func (c *Claim) Overdraw(bytes int) {
	c.in.mu.Lock()
	defer c.in.mu.Unlock()
	c.add(bytes)
}

// Release gives all of its bytes back.
func (c *Claim) Release() { c.Overdraw(-c.size) }

func (c *Claim) add(bytes int) {
	c.size += bytes
	c.in.total += bytes
	c.in.of[c.from] += bytes
	if c.in.of[c.from] == 0 {
		delete(c.in.of, c.from)
	}
}

// Hold counts bytes until a call has been answered, if there is room for them.
func (a *Answers) Hold(ctx context.Context, bytes int) error {
	c := a.Claim(ctx)
	err := c.Grow(bytes)
	AfterCall(ctx, c.Release)
	return err
}

// AfterCall runs f when a user's call has ended, or at once for the node's own. The RPC server ends a call's context when it has
// written the answer, which in a batch is that to all calls.
func AfterCall(ctx context.Context, f func()) {
	if ctx.Done() == nil {
		f()
		return
	}
	context.AfterFunc(ctx, f)
}

// Repeatable says whether the answer to a method may be thrown away, and asked for again.
func Repeatable(method string) bool {
	return !strings.HasPrefix(method, "eth_sendRawTransaction") && method != "eth_getFilterChanges"
}

// Recorder has an RPC server count every answer, and send a refusal in place of one that has no room. A recorder is the one place
// where the server shows each answer before it writes it. next sees what is sent, and may be nil.
func (a *Answers) Recorder(next gethrpc.Recorder) gethrpc.Recorder { return recorder{a, next} }

type recorder struct {
	held *Answers
	next gethrpc.Recorder
}

func (r recorder) RecordOutgoing(ctx context.Context, msg gethrpc.RecordedMsg) gethrpc.RecordDone {
	if r.next == nil {
		return nil
	}
	return r.next.RecordOutgoing(ctx, msg)
}

func (r recorder) RecordIncoming(ctx context.Context, msg gethrpc.RecordedMsg) gethrpc.RecordDone {
	var done gethrpc.RecordDone
	if r.next != nil {
		done = r.next.RecordIncoming(ctx, msg)
	}
	if msg.MsgIsNotification() { // it has no answer
		return done
	}
	return func(ctx context.Context, call, answer gethrpc.RecordedMsg) {
		r.held.count(ctx, call.MsgMethod(), answer)
		if done != nil {
			done(ctx, call, answer)
		}
	}
}

func (a *Answers) count(ctx context.Context, method string, answer gethrpc.RecordedMsg) {
	size := sizeOf(answer)
	if size <= tinyAnswer {
		return
	}
	c := a.Claim(ctx)
	if !Repeatable(method) {
		c.Overdraw(size)
	} else if c.Grow(size) != nil {
		refuse(answer, a.refusal())
	}
	AfterCall(ctx, c.Release)
}

func sizeOf(answer gethrpc.RecordedMsg) int {
	if answer.MsgError() == nil {
		return len(answer.MsgResult())
	}
	text, _ := json.Marshal(answer.MsgError()) // one that has no JSON is never written
	return len(text)
}

// refuse sets the exported fields of the server's message, whose type it does not export.
func refuse(answer gethrpc.RecordedMsg, why *client.Error) {
	fields := reflect.ValueOf(answer).Elem()
	fields.FieldByName("Result").SetZero()
	fields.FieldByName("Error").Set(reflect.ValueOf(&gethrpc.JsonError{Code: why.Code, Message: why.Message, Data: why.ErrorData()}))
}
