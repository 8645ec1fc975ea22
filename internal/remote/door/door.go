// Package door stands before op-node's public JSON-RPC servers, for HTTP and WebSocket. It knows no method's cost.
//
// A request's bytes need room as they arrive (room.go, upload.go). Its calls count against its address's quota (quota.go). It then waits for
// a seat of package overload, in the class that a scan suggests (scan.go). Only then does a server parse it. The server shows
// each call to the door again, so what a request has hidden from the scan still counts.
package door

import (
	"context"
	"sync/atomic"
	"time"

	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"golang.org/x/time/rate"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/credit"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/overload"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/stream"
)

// maxRequest is op-geth's limit for HTTP, in bytes.
const maxRequest = 5 << 20

// Config has what a Door uses.
type Config struct {
	Gate  *overload.Gate
	Clock clock.Clock
	// Credit says which senders pay.
	Credit *credit.Book
	// Rate is how many calls an address may make in a second. 0: any number.
	Rate float64
	// Proxied says that users share the address of a proxy that does not name them.
	Proxied bool
}

// Door is that of one port. A nil Door lets everything pass.
type Door struct {
	cfg     Config
	room    *room
	quota   *quota
	uploads *rate.Limiter

	working  atomic.Int64 // calls that Drain waits for
	draining atomic.Bool
}

// New makes one with an empty room.
func New(cfg Config) *Door {
	return &Door{cfg: cfg, room: newRoom(), quota: newQuota(cfg.Rate), uploads: newUploads()}
}

// callerOf says who takes turns with others: an address, or a connection where the address stands for many users.
func (d *Door) callerOf(remote string) string {
	if source, limited := stream.Source(remote); limited && !d.cfg.Proxied {
		return source.String()
	}
	return remote
}

// classFrom is the class of a request whose methods have some class.
func classFrom(remote string, size int, class overload.Class) overload.Class {
	_, stranger := stream.Source(remote)
	if stranger && class == overload.Check { // or the operator's own would wait behind thousands
		class = overload.PublicCheck
	}
	if size > free && class < overload.Send { // its caller chooses what it costs to parse, and to refuse call by call
		class = overload.Simulation
	}
	return class
}

// request is one that has passed the door. Its calls run one after another.
type request struct {
	*overload.Visit
	remote string
	// class and counted are what the scan has found: the lowest class, and the number of calls that the quota has seen.
	class   overload.Class
	counted int
	calls   int // so far
	// onSocket says that it has a seat only during its calls, as nothing tells when its answer is written.
	onSocket bool
}

type requestKey struct{}

func (r *request) within(ctx context.Context) context.Context {
	return context.WithValue(overload.With(ctx, r.Visit), requestKey{}, r)
}

// longWait is from when a class counts as full.
const longWait = time.Second

// classOf is that of a scan, unless a send's sender pays and gains by saying so. Finding the sender costs about as much as a refusal
// does. So it is not done while sends hardly wait, nor while those who pay take all the time anyway.
func (d *Door) classOf(v *overload.Visit, scanned overload.Class, text []byte) overload.Class {
	gains := scanned == overload.Send && v.Waiting(overload.Send) >= longWait && v.Waiting(overload.Paid) < longWait
	if gains && pays(d.cfg.Credit, text) {
		return overload.Paid
	}
	return scanned
}

// Recorder has an RPC server show its calls to the door. A WebSocket's calls take the seats of a lane of the gate.
// next is the server's other recorder.
func (d *Door) Recorder(lane string, next gethrpc.Recorder) gethrpc.Recorder {
	if d == nil {
		return next
	}
	return admitter{next, d, lane}
}

type admitter struct {
	gethrpc.Recorder
	*Door
	lane string
}

var _ gethrpc.Admitter = admitter{}

func (a admitter) AdmitCall(ctx context.Context, call gethrpc.RecordedMsg) (_ context.Context, done func(), _ error) {
	r, known := ctx.Value(requestKey{}).(*request)
	if !known { // its message has had a seat only to be parsed
		remote := gethrpc.PeerInfoFromContext(ctx).RemoteAddr
		r = &request{Visit: a.cfg.Gate.Visit(a.lane, a.callerOf(remote)), remote: remote, onSocket: true}
		ctx = r.within(ctx)
	}
	class, counts := classify(call.MsgMethod(), len(call.MsgParams()))
	class = classFrom(r.remote, len(call.MsgParams()), class)
	if err := a.drainFor(ctx, class); err != nil {
		return ctx, nil, err
	}
	r.calls++
	if counts {
		r.counted--
	}
	if counts && r.counted < 0 {
		if err := a.count(ctx, r.remote, 1); err != nil {
			return ctx, nil, err
		}
	}
	if r.onSocket {
		done, err := a.enterFromSocket(ctx, r, class, call.MsgParams())
		return ctx, done, err
	}
	if r.calls == 1 && class >= r.class { // it has only just got its seat
		return ctx, func() {}, nil
	}
	return ctx, func() {}, r.Enter(ctx, class, 0)
}

func (d *Door) enterFromSocket(ctx context.Context, r *request, class overload.Class, params []byte) (done func(), _ error) {
	if len(params) > free {
		held := d.room.begin(d.callerOf(r.remote))
		context.AfterFunc(ctx, held.release)
		if !held.reserve(len(params)) {
			return nil, errNoRoom
		}
	}
	return r.Leave, r.Enter(ctx, d.classOf(r.Visit, class, params), 0)
}

var errStopping = &client.Error{Code: client.CodeUnavailable, Message: "this node is stopping: use another one, or try again after its restart"}

// drainFor counts a call that may need blocks, until its context ends. The server ends that once it has written the answer.
func (d *Door) drainFor(ctx context.Context, class overload.Class) error {
	if class != overload.Send && class != overload.Simulation {
		return nil
	}
	d.working.Add(1) // first, or Drain could miss the call
	if !d.draining.Load() {
		context.AfterFunc(ctx, func() { d.working.Add(-1) })
		return nil
	}
	d.working.Add(-1)
	if class == overload.Send {
		return errStopping
	}
	return nil
}

const drainPoll = 20 * time.Millisecond

// Drain refuses all further sends. It waits until the sends and simulations so far are answered, or ctx ends.
func (d *Door) Drain(ctx context.Context) {
	d.draining.Store(true)
	for d.working.Load() > 0 && ctx.Err() == nil {
		_ = d.cfg.Clock.SleepCtx(ctx, drainPoll)
	}
}
