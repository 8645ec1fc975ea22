package overload

import (
	"fmt"
	"math/rand"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const ms = time.Millisecond

// machine runs a lane in steps of a millisecond. What runs shares its cores, and a probe waits 10 ms for each request too many.
type machine struct {
	*lane
	now     time.Time
	cores   int
	callers []*caller
	jobs    []*job

	// slot is the work that each second's block needs. late and slow are signals for which no request is to blame.
	slot, slotLeft time.Duration
	late           bool
	slow           time.Duration
	longestSlot    time.Duration
	slotBegan      time.Time
}

// caller asks at an interval, whatever has become of its last request.
type caller struct {
	name        string
	class       Class
	cost, every time.Duration

	worked, longest time.Duration
	served, refused int
}

type job struct {
	*ticket
	by    *caller
	asked time.Time
	left  time.Duration
}

func newMachine(cores int) *machine {
	return &machine{lane: newLane(cores), cores: cores, now: time.Unix(1e9, 0)}
}

func (m *machine) add(class Class, cost, every time.Duration) *caller {
	c := &caller{name: fmt.Sprint(len(m.callers)), class: class, cost: cost, every: every}
	m.callers = append(m.callers, c)
	return c
}

func (m *machine) run(d time.Duration) {
	for range d / ms {
		m.now = m.now.Add(ms)
		m.ask()
		m.work()
		if m.now.UnixMilli()%lookEvery.Milliseconds() == 0 && m.crowded() {
			s := signals{delay: m.slow + time.Duration(max(0, m.running-m.cores+1))*10*ms/time.Duration(m.cores), late: m.late}
			if m.slotLeft > 0 {
				s.working = m.cores
			}
			m.follow(m.now, s)
		}
	}
}

func (m *machine) ask() {
	if m.now.UnixMilli()%1000 == 0 && m.slotLeft <= 0 {
		m.slotLeft, m.slotBegan = m.slot, m.now
	}
	for i, c := range m.callers {
		if c.every > 0 && (m.now.UnixMilli()+int64(i))%c.every.Milliseconds() == 0 {
			m.jobs = append(m.jobs, &job{m.join(m.now, c.name, c.class, 100, false), c, m.now, c.cost})
		}
	}
}

func (m *machine) work() {
	runnable := m.running
	if m.slotLeft > 0 {
		runnable++
	}
	share := ms * time.Duration(m.cores) / time.Duration(max(runnable, m.cores))
	if m.slotLeft > 0 {
		m.slotLeft -= share
		m.longestSlot = max(m.longestSlot, m.now.Sub(m.slotBegan))
	}
	m.jobs = slices.DeleteFunc(m.jobs, func(j *job) bool {
		switch {
		case j.place == nil:
			j.left -= share
			j.by.worked += share
		case m.now.Sub(j.asked) >= terms[j.class].patience:
			m.refuse(m.now, j.ticket)
			j.by.refused++
			return true
		}
		if j.left > 0 {
			return false
		}
		m.leave(m.now, j.ticket)
		j.by.served++
		j.by.longest = max(j.by.longest, m.now.Sub(j.asked))
		return true
	})
	m.dispatch(m.now)
}

func (m *machine) forget() {
	m.longestSlot = 0
	for _, c := range m.callers {
		c.worked, c.longest, c.served, c.refused = 0, 0, 0, 0
	}
}

func TestCallersOfAClassShareTheTime(t *testing.T) {
	m := newMachine(2)
	greedy := []*caller{m.add(Simulation, 400*ms, 100*ms), m.add(Simulation, 40*ms, 10*ms), m.add(Simulation, 4*ms, 4*ms)}
	m.run(10 * time.Second)
	m.forget()
	m.run(30 * time.Second)
	for _, c := range greedy {
		require.InEpsilon(t, 2*30.0/3, c.worked.Seconds(), 0.25, "whatever the size of its requests, here %s", c.cost)
	}
}

func TestClassesShareTheTimeByWeight(t *testing.T) {
	m := newMachine(1)
	m.late = true
	paid, sends := m.add(Paid, 20*ms, 10*ms), m.add(Send, 20*ms, 10*ms)
	m.run(30 * time.Second)
	require.Greater(t, paid.worked, 3*sends.worked)
	require.Greater(t, sends.worked, paid.worked/8, "and none starves")
}

// Each seed draws strangers. Beside them, senders who ask for little are never refused, and slots get their time.
func TestLightUsersAndSlotsBesideAnyLoad(t *testing.T) {
	for seed := range int64(15) {
		rng := rand.New(rand.NewSource(seed))
		m := newMachine(1 << rng.Intn(3))
		m.slot = time.Duration(20+rng.Intn(300)) * ms
		for range 1 + rng.Intn(40) {
			m.add(Class(rng.Intn(int(Paid))), time.Duration(20<<rng.Intn(5))*ms, time.Duration(40+rng.Intn(200))*ms)
		}
		m.run(6 * time.Second)
		users := []*caller{m.add(Read, ms, 500*ms), m.add(Send, 2*ms, 500*ms), m.add(Paid, 2*ms, 500*ms), m.add(Check, ms, 500*ms)}
		m.forget()
		m.run(15 * time.Second)
		for _, u := range users[1:] {
			require.Zero(t, u.refused, "seed %d: %s", seed, u.class)
			require.Greater(t, u.served, 20, "seed %d: %s", seed, u.class)
		}
		require.Greater(t, users[0].served, users[0].refused, "seed %d: reads also wait for what a stranger's first ones take", seed)
		require.Less(t, m.longestSlot, m.slot+700*ms, "seed %d", seed)
	}
}

func TestNewcomerAmongManyHeavyCallers(t *testing.T) {
	m := newMachine(1)
	for range 200 {
		m.add(Simulation, 400*ms, time.Second)
	}
	m.run(8 * time.Second)
	user := m.add(Simulation, 2*ms, time.Second)
	m.run(10 * time.Second)
	require.Zero(t, user.refused)
	require.Greater(t, user.served, 7)
}

func TestNobodyIsRefusedWhileThereIsTimeForAll(t *testing.T) {
	m := newMachine(1)
	m.late = true
	for range 50 {
		m.add(Send, 2*ms, 101*ms)
	}
	m.add(Send, 500*ms, 0)
	unlucky := m.add(Send, 2*ms, time.Second)
	m.classes[Send].flowOf(m.now, unlucky.name).usual = 1 // one request has met a pause of the client
	m.jobs = append(m.jobs, &job{m.join(m.now, "", Send, 0, false), m.callers[50], m.now, 500 * ms})
	m.run(10 * time.Second)
	require.Zero(t, unlucky.refused)
}

func TestSlotsGoFirstOnlyWhileAQueueStands(t *testing.T) {
	m := newMachine(1)
	m.slot = 400 * ms
	user := m.add(Send, ms, 10*ms)
	m.run(5 * time.Second)
	require.Less(t, user.longest, 10*ms, "there is time for both")

	flood := m.add(Send, 4*ms, 2*ms)
	m.run(3 * time.Second)
	m.forget()
	m.run(10 * time.Second)
	require.Less(t, m.longestSlot, 500*ms)
	require.Greater(t, (user.worked + flood.worked).Seconds(), 0.85*10*0.6, "users get what slots leave")

	m.slot = time.Hour // it catches up
	m.run(10 * time.Second)
	m.forget()
	m.run(10 * time.Second)
	require.Greater(t, user.served, 100, "users are still served")
}

// Others starve the machine, such as the leaders who run what strangers have sent.
func TestStrangersGetAPartOfASeatWhileBlocksStayLate(t *testing.T) {
	m := newMachine(2)
	m.late, m.slow = true, 40*ms
	strangers, readers, payers := m.add(Send, 10*ms, 10*ms), m.add(Read, ms, 20*ms), m.add(Paid, 2*ms, 20*ms)
	m.run(2 * time.Second)
	m.forget()
	m.run(10 * time.Second)
	require.InEpsilon(t, scarcest*10, strangers.worked.Seconds(), 0.5)
	require.Zero(t, readers.refused+payers.refused)

	m.late, m.slow = false, 0
	m.run(3 * time.Second)
	m.forget()
	m.run(5 * time.Second)
	require.Zero(t, strangers.refused)
}

func TestRecovery(t *testing.T) {
	m := newMachine(2)
	m.late = true
	flood := m.add(Send, 10*ms, 2*ms)
	m.run(15 * time.Second)
	require.Positive(t, flood.refused)

	m.late, flood.every = false, 10*ms // half of what fits
	m.run(5 * time.Second)
	m.forget()
	m.run(5 * time.Second)
	require.Zero(t, flood.refused)
	m.forget()
	m.run(time.Second)
	require.Less(t, flood.longest, 50*ms)

	flood.every = 0
	m.run(time.Minute)
	require.False(t, m.crowded(), "and the probes end")
}

func TestLateBlocksAloneRefuseNobody(t *testing.T) {
	for _, cores := range []int{1, 2, 16} {
		m := newMachine(cores)
		m.late = true // as without a quorum, or without L1
		users := m.add(Read, time.Duration(cores)*2*ms, 4*ms)
		m.run(time.Minute)
		require.Zero(t, users.refused, cores)
	}
}

func TestSeatsGrowForRequestsThatNeedNoProcessor(t *testing.T) {
	l, now := newLane(2), time.Unix(1e9, 0)
	for range 500 {
		l.join(now, "", Read, 0, false)
	}
	for range 75 {
		now = now.Add(lookEvery)
		l.follow(now, signals{})
	}
	require.Zero(t, l.waiting, "after a second and a half")
}

// Whatever happens, the counts hold, and no seat stays free while somebody waits.
func FuzzLane(f *testing.F) {
	for seed := range int64(20) {
		steps := make([]byte, 3000)
		rand.New(rand.NewSource(seed)).Read(steps)
		f.Add(steps)
	}
	f.Fuzz(func(t *testing.T, steps []byte) {
		l, now := newLane(2), time.Unix(1e9, 0)
		var tickets []*ticket
		for step := range slices.Chunk(steps[:len(steps)/2*2], 2) {
			kind, n := step[0]%4, int(step[1])
			now = now.Add(time.Duration(step[0]) * ms)
			switch {
			case kind == 0:
				l.follow(now, signals{delay: time.Duration(n/4) * ms, late: n%2 == 0, working: n % 3})
			case kind == 1 && len(tickets) > 0:
				at := n % len(tickets)
				if tickets[at].place == nil {
					l.leave(now, tickets[at])
				} else {
					l.refuse(now, tickets[at])
				}
				l.dispatch(now)
				tickets = slices.Delete(tickets, at, at+1)
			default:
				tickets = append(tickets, l.join(now, fmt.Sprint(n%7), Class(n%int(classes)), n<<10, n%3 == 0))
			}
			waiting := len(slices.DeleteFunc(slices.Clone(tickets), func(t *ticket) bool { return t.place == nil }))
			if l.waiting != waiting || l.running != len(tickets)-waiting || waiting > 0 && l.running < l.budget.limit() && l.budget.admits(Send) || l.budget.seats < scarcest {
				t.Fatalf("%d wait, of %d: %d, %d, %+v", waiting, len(tickets), l.waiting, l.running, l.budget)
			}
		}
	})
}
