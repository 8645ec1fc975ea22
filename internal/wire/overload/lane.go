package overload

import (
	"cmp"
	"container/heap"
	"container/list"
	"math"
	"time"

	"github.com/ethereum/go-ethereum/common/lru"
)

const (
	// remembered is the number of callers whose use a class keeps.
	remembered = 1 << 14
	// forgiveness is the time in which a caller's lead over the others halves.
	forgiveness = 10 * time.Second
	// firstGuess is the price of a caller's first request. It goes after those that are known to be cheap, and before the dear ones.
	firstGuess = 5 * time.Millisecond
	// perByte is about what a byte takes to parse. It only orders requests whose time is not known yet.
	perByte = 20 * time.Nanosecond
	// throng is how many requests of the rationed classes within a budget's step count as a queue. Short ones that never block find
	// a free seat however many they are, as they queue in Go's scheduler instead.
	throng = 10
)

// lane is a fair queue before some seats. It does no I/O and reads no clock.
//
// Classes and callers have accounts of the seconds that they were served, and the lowest is next. Whoever has been idle starts
// level with the others. A request prepays what is usual for its caller, and settles when it leaves.
type lane struct {
	budget  budget
	classes [classes]class
	level   float64 // of the classes
	running int
	waiting int
	tickets uint64

	queuedAt time.Time // since when somebody waits
	waited   bool      // since the budget's last step
	most     int       // likewise, of those that run
	thronged bool      // likewise
	// lately is the number of rationed requests that have had a seat since latelyFrom.
	lately     int
	latelyFrom time.Time
	// worked is the time of the rationed classes' seats since the last signals, up to countedAt.
	worked    time.Duration
	countedAt time.Time
}

type class struct {
	served  float64 // over its weight
	level   float64 // what each of its flows would have had, with equal shares
	usual   float64 // what its requests take
	running int
	flows   lru.BasicLRU[string, *flow]
	queue   flowHeap // those with tickets

	arrivals  list.List // its tickets, oldest first
	refusedAt time.Time
	rescued   bool // its last turn went to the oldest ticket
}

// flow is one caller's requests of one class.
type flow struct {
	served  float64
	usual   float64 // what its requests take; 0: not known yet
	doubted bool    // one was refused, while others still wait
	seen    time.Time
	tickets list.List
	// due is served after its first ticket, and number is that ticket's. They order the queue, in which it has this index.
	due    float64
	number uint64
	index  int
}

// ticket is a request that waits for a seat, or has one.
type ticket struct {
	class  Class
	flow   *flow
	bytes  int
	number uint64
	joined time.Time
	// place is in its flow, and arrival in its class. They are nil unless it waits.
	place, arrival *list.Element

	prepaid  float64
	seatedAt time.Time
	// seated is closed when its wait ends with a seat. Optional.
	seated chan struct{}
}

func newLane(cores int) *lane {
	l := &lane{budget: newBudget(cores)}
	for i := range l.classes {
		l.classes[i].flows = lru.NewBasicLRU[string, *flow](remembered)
	}
	return l
}

// follow has the budget take in the signals of a moment.
func (l *lane) follow(now time.Time, s signals) {
	l.count(now)
	d := demand{waited: l.waited, thronged: l.thronged, most: l.most, worked: l.worked}
	l.worked = 0
	if l.waiting > 0 {
		d.queued = now.Sub(l.queuedAt)
	}
	if l.budget.follow(now, s, d) {
		l.waited, l.thronged, l.most = false, false, l.running
	}
	l.dispatch(now)
}

// count comes before each change of how many run.
func (l *lane) count(now time.Time) {
	for of := range classes {
		if terms[of].rationed {
			l.worked += time.Duration(l.classes[of].running) * now.Sub(l.countedAt)
		}
	}
	l.countedAt = now
}

// crowded says whether the budget needs signals.
func (l *lane) crowded() bool {
	return l.waited || l.thronged || float64(l.most) > l.budget.least() || !l.budget.atRest()
}

// join queues a request, which may get a seat at once. One that has begun goes before its caller's others.
func (l *lane) join(now time.Time, caller string, of Class, bytes int, begun bool) *ticket {
	c := &l.classes[of]
	f := c.flowOf(now, caller)
	l.tickets++
	t := &ticket{class: of, flow: f, bytes: bytes, number: l.tickets, joined: now}
	t.arrival = c.arrivals.PushBack(t)
	if l.waiting == 0 {
		l.queuedAt = now
	}
	l.waiting++
	if len(c.queue) == 0 {
		c.served = max(c.served, l.level)
	}
	if f.tickets.Len() == 0 {
		heap.Push(&c.queue, f)
	}
	if begun {
		t.place = f.tickets.PushFront(t)
	} else {
		t.place = f.tickets.PushBack(t)
	}
	c.reorder(f)
	l.dispatch(now)
	return t
}

func (c *class) flowOf(now time.Time, caller string) *flow {
	f, known := c.flows.Get(caller)
	if !known {
		f = &flow{seen: now}
		c.flows.Add(caller, f)
	}
	lead := f.served - c.level
	if lead > 0 || f.tickets.Len() == 0 {
		f.served = c.level + max(0, lead)*math.Exp2(-now.Sub(f.seen).Seconds()/forgiveness.Seconds())
	}
	f.seen = now
	return f
}

// price is what a request will probably take. Those who keep asking in vain do not count as newcomers, or a real one would wait
// until each of them has had a turn.
func (c *class) price(t *ticket) float64 {
	guess := firstGuess.Seconds()
	if t.flow.doubted {
		guess = max(guess, c.usual)
	}
	return cmp.Or(t.flow.usual, guess) + (time.Duration(t.bytes) * perByte).Seconds()
}

func (c *class) first() *ticket { return c.queue[0].tickets.Front().Value.(*ticket) }

// turn returns the ticket that gets the class's next seat. While the class has time for all, nobody is refused for a bad account:
// every other turn then goes to a request whose patience is half over.
func (c *class) turn(now time.Time) *ticket {
	oldest := c.arrivals.Front().Value.(*ticket)
	patience := terms[oldest.class].patience
	c.rescued = !c.rescued && now.Sub(oldest.joined) > patience/2 && now.Sub(c.refusedAt) > patience
	if c.rescued {
		return oldest
	}
	return c.first()
}

// longestWait is that of the class's oldest request.
func (c *class) longestWait(now time.Time) time.Duration {
	if c.arrivals.Len() == 0 {
		return 0
	}
	return now.Sub(c.arrivals.Front().Value.(*ticket).joined)
}

// reorder follows a change of a flow's account or tickets.
func (c *class) reorder(f *flow) {
	if first := f.tickets.Front(); first != nil {
		t := first.Value.(*ticket)
		f.due, f.number = f.served+c.price(t), t.number
		heap.Fix(&c.queue, f.index)
	}
}

// dispatch gives all free seats away.
func (l *lane) dispatch(now time.Time) {
	for c := l.next(); c != nil; c = l.next() {
		t := c.turn(now)
		l.level = max(l.level, c.served)
		l.unqueue(t)
		l.seat(now, t, c.price(t))
		if terms[t.class].rationed {
			l.noteThrong(now)
		}
		if t.seated != nil {
			close(t.seated)
		}
	}
	l.waited = l.waited || l.waiting > 0
}

func (l *lane) noteThrong(now time.Time) {
	if now.Sub(l.latelyFrom) > stepEvery {
		l.lately, l.latelyFrom = 0, now
	}
	l.lately++
	l.thronged = l.thronged || l.lately >= throng
}

// next returns the class that gets a seat now, or nil. It is the one that will have had least after its first request. So a class
// saves up for a dear request, and its cheap ones need not wait for a debt.
func (l *lane) next() (best *class) {
	least, limit := math.Inf(1), l.budget.limit()
	if limit == 0 {
		return nil
	}
	for i := len(l.classes) - 1; i >= 0; i-- {
		c := &l.classes[i]
		if l.running >= limit && c.running > 0 { // only the classes above it may overtake
			break
		}
		if len(c.queue) == 0 || !l.budget.admits(Class(i)) {
			continue
		}
		if after := c.served + c.price(c.first())/terms[i].weight; after < least {
			best, least = c, after
		}
	}
	return best
}

func (l *lane) unqueue(t *ticket) {
	c, f := &l.classes[t.class], t.flow
	f.tickets.Remove(t.place)
	c.arrivals.Remove(t.arrival)
	t.place, t.arrival = nil, nil
	l.waiting--
	if f.tickets.Len() == 0 {
		heap.Remove(&c.queue, f.index)
	}
}

// seat gives a request a seat, whether one is free or not.
func (l *lane) seat(now time.Time, t *ticket, prepaid float64) {
	l.count(now)
	t.seatedAt, t.prepaid = now, prepaid
	l.classes[t.class].running++
	l.running++
	l.most = max(l.most, l.running)
	l.charge(t, prepaid)
}

// leave frees a request's seat, and settles its account.
func (l *lane) leave(now time.Time, t *ticket) {
	c, f := &l.classes[t.class], t.flow
	took := now.Sub(t.seatedAt).Seconds()
	if t.prepaid > 0 { // else it is the rest of a request
		f.usual = (cmp.Or(f.usual, took) + took) / 2
		c.usual += (took - c.usual) / 8
	}
	sharing := len(c.queue)
	if f.tickets.Len() == 0 {
		sharing++
	}
	c.level += took / float64(sharing)
	l.count(now)
	c.running--
	l.running--
	l.charge(t, took-t.prepaid)
}

// refuse ends the wait of a request whose patience is over.
func (l *lane) refuse(now time.Time, t *ticket) {
	l.classes[t.class].refusedAt = now
	l.withdraw(t)
}

// withdraw takes a request out of the queue.
func (l *lane) withdraw(t *ticket) {
	l.unqueue(t)
	t.flow.doubted = t.flow.tickets.Len() > 0
	l.classes[t.class].reorder(t.flow)
}

func (l *lane) charge(t *ticket, seconds float64) {
	c := &l.classes[t.class]
	c.served += seconds / terms[t.class].weight
	t.flow.served += seconds
	c.reorder(t.flow)
}

// flowHeap implements heap.Interface.
type flowHeap []*flow

func (h flowHeap) Len() int { return len(h) }

func (h flowHeap) Less(i, j int) bool {
	return cmp.Or(cmp.Compare(h[i].due, h[j].due), cmp.Compare(h[i].number, h[j].number)) < 0
}

func (h flowHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].index, h[j].index = i, j
}

func (h *flowHeap) Push(f any) {
	f.(*flow).index = len(*h)
	*h = append(*h, f.(*flow))
}

func (h *flowHeap) Pop() any {
	last := len(*h) - 1
	f := (*h)[last]
	(*h)[last] = nil
	*h = (*h)[:last]
	return f
}
