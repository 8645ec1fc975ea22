package check

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos/schedule"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/history"
)

// The made-up chains have a block each second, whose number is the second of the schedule.
const (
	genesis = 1_000_000
	length  = 150
	a, b    = 901, 902
	sentIn  = 50
)

// The requests of a sound record.
const (
	transaction = iota
	message
	bundle
	reverting
	intent
)

func at(second int) time.Time    { return time.Unix(genesis+int64(second), 0) }
func hash(of ...any) common.Hash { return crypto.Keccak256Hash(fmt.Append(nil, of...)) }
func tx(chain uint64, of int) history.Tx {
	return history.Tx{Chain: chain, Hash: hash("tx", chain, of)}
}

func payment(chain uint64, of int) history.Payment {
	return history.Payment{Chain: chain, To: common.Address{byte(of)}, Amount: 10}
}

// sound is a record with which nothing is wrong.
func sound() *Record {
	r := &Record{
		Schedule: schedule.Schedule{Operators: 1, BlockTimes: map[uint64]uint64{a: 1, b: 1}},
		Began:    at(0), Ended: at(120), Read: at(length), Outcome: Outcome{Chains: []map[uint64][]Block{{}, {}}}, Ledgers: make([][]Slot, 2),
	}
	for n := range length {
		for _, chain := range schedule.Chains {
			head := history.Head{Seen: at(n), Chain: chain, Number: uint64(n), Time: genesis + uint64(n), Hash: hash(chain, n), Origin: hash("l1", n/4)}
			r.Ours.Heads = append(r.Ours.Heads, head)
			for _, chains := range r.Outcome.Chains {
				chains[chain] = append(chains[chain], Block{Number: head.Number, Hash: head.Hash, Parent: hash(chain, n-1), Time: head.Time})
			}
		}
		for node := range r.Ledgers {
			s := Slot{Slot: genesis + uint64(n), Parent: hash("last", n-1), Subblocks: []common.Hash{hash("first", n), hash("last", n)}, Bundles: []common.Hash{hash(n)}}
			s.Seals = []Seal{{a, uint64(n), hash(a, n)}, {b, uint64(n), hash(b, n)}}
			if n >= 10*node { // the second ledger begins later
				r.Ledgers[node] = append(r.Ledgers[node], s)
			}
		}
		r.Statuses = append(r.Statuses, Status{At: at(n)})
	}
	r.Control.Heads = slices.Clone(r.Ours.Heads)
	r.Ours.Requests = []history.Request{
		transaction: {Kind: history.Transaction, Txs: []history.Tx{tx(a, transaction)}},
		message:     {Kind: history.Message, Txs: []history.Tx{tx(a, message)}, Payments: []history.Payment{payment(b, message)}},
		bundle:      {Kind: history.Bundle, Txs: []history.Tx{tx(a, bundle), tx(b, bundle)}, Payments: []history.Payment{payment(b, bundle)}},
		reverting:   {Kind: history.Reverting, Txs: []history.Tx{tx(a, reverting), tx(b, reverting)}},
		intent:      {Kind: history.Intent, Payments: []history.Payment{payment(a, intent), payment(b, intent)}},
	}
	for i := range r.Ours.Requests {
		req := &r.Ours.Requests[i]
		req.Sent = at(sentIn - 1)
		req.Answers = []history.Answer{{At: at(sentIn), State: client.Failed, Final: true}}
		if i == reverting {
			continue
		}
		told := history.Answer{At: at(sentIn), State: client.Executed}
		for _, t := range req.Txs {
			index := uint64(len(r.Outcome.Chains[0][t.Chain][sentIn].Txs))
			told.Places = append(told.Places, history.Place{Tx: t, Block: sentIn, Index: &index})
			r.put(t, sentIn)
		}
		for _, p := range req.Payments {
			r.Outcome.Balances = append(r.Outcome.Balances, Balance{p, p.Amount})
		}
		req.Answers = []history.Answer{told}
	}
	return r
}

func (r *Record) put(t history.Tx, number int) {
	block := &r.Outcome.Chains[0][t.Chain][number]
	block.Txs = append(block.Txs, t.Hash)
}

// drop leaves the other transactions at their indices.
func (r *Record) drop(t history.Tx) {
	txs := r.Outcome.Chains[0][t.Chain][sentIn].Txs
	txs[slices.Index(txs, t.Hash)] = hash("other", t)
}

// announce has a node name a block that the chain does not have in the end.
func (r *Record) announce(number int) { r.Ours.Heads[2*number].Hash = hash() }

func (r *Record) pay(p history.Payment, has uint64) {
	r.Outcome.Balances = append(r.Outcome.Balances, Balance{p, has})
}

func (r *Record) tell(request int, answer history.Answer) {
	req := &r.Ours.Requests[request]
	req.Answers = append(req.Answers, answer)
}

// relay adds a transaction to the bundle's confirmation.
func (r *Record) relay(block uint64) history.Tx {
	told := r.Ours.Requests[bundle].Confirmation()
	told.Places = append(told.Places, history.Place{Tx: tx(b, -1), Block: block})
	return tx(b, -1)
}

// reorg removes the L1 blocks between two seconds.
func (r *Record) reorg(from, to int) {
	reorg := Reorg{At: at(to), Since: genesis + uint64(from)}
	for n := from; n < to; n += 4 {
		reorg.Removed = append(reorg.Removed, hash("l1", n/4))
	}
	r.Reorgs = append(r.Reorgs, reorg)
}

// stall shows the heads of a chain between two seconds only at the second one.
func (s *Side) stall(chain uint64, from, to int) {
	for i, h := range s.Heads {
		if h.Chain == chain && h.Seen.After(at(from)) && h.Seen.Before(at(to)) {
			s.Heads[i].Seen = at(to)
		}
	}
}

func (r *Record) fault(f schedule.Fault, from, to int) {
	r.Faults = append(r.Faults, Fault{f, at(from), at(to), ""})
}

// crowd overloads chain a, where each side's best tip waits for some blocks. 0: it gets no receipt.
func (r *Record) crowd(ours, control int) {
	r.fault(schedule.Fault{Kind: schedule.Overload, Chain: a}, 60, 90)
	for side, blocks := range map[*Side]int{&r.Ours: ours, &r.Control: control} {
		req := history.Request{Kind: history.Urgent, Chain: a, Sent: at(70), Txs: []history.Tx{{}}}
		if blocks > 0 {
			req.Answers = []history.Answer{{At: at(70 + blocks), State: client.Executed}}
		}
		side.Requests = append(side.Requests, req)
	}
}

func (r *Record) harm(kind schedule.Kind) {
	r.Faults = append(r.Faults, Fault{schedule.Fault{Kind: kind, Nodes: []int{0}}, at(10), at(12), "harm"})
}

func (r *Record) deadClients(stallFrom, to int) {
	r.fault(schedule.Fault{Kind: schedule.DeadClients, Nodes: []int{1, 2}}, 10, 70)
	r.Ours.stall(b, stallFrom, to)
}

func TestViolations(t *testing.T) {
	node0 := []int{0}
	l1Fails := schedule.Fault{Kind: schedule.L1Fail, Nodes: node0}
	slowChain := schedule.Fault{Kind: schedule.SlowChain, Nodes: []int{0, 1, 2, 3}, Chain: a}
	loseHalf := func(r *Record) {
		r.drop(tx(b, bundle))
		r.pay(payment(b, bundle), 0)
	}
	for name, c := range map[string]struct {
		spoil func(r *Record)
		want  []Rule
	}{
		"nothing is wrong":      {func(*Record) {}, nil},
		"a transaction is gone": {func(r *Record) { r.drop(tx(a, transaction)) }, []Rule{Lost}},
		"it is in a later block": {func(r *Record) {
			r.drop(tx(a, transaction))
			r.put(tx(a, transaction), sentIn+1)
		}, []Rule{Lost}},
		"it has another index": {func(r *Record) {
			r.drop(tx(a, transaction))
			r.put(tx(a, transaction), sentIn)
		}, []Rule{Lost}},
		"a block is replaced":    {func(r *Record) { r.announce(60) }, []Rule{Replaced}},
		"a new node differs":     {func(r *Record) { r.Differences = []string{"a root"} }, []Rule{Diverged}},
		"a bundle is undone":     {func(r *Record) { r.tell(bundle, history.Answer{State: client.Undone}) }, []Rule{Lost}},
		"half a bundle is gone":  {loseHalf, []Rule{Split, Lost}},
		"half an intent is gone": {func(r *Record) { r.pay(payment(a, intent), 0) }, []Rule{Split}},
		"nobody confirmed the half": {func(r *Record) {
			loseHalf(r)
			r.Ours.Requests[bundle].Answers = nil
		}, []Rule{Split}},
		"a bundle is in two slots": {func(r *Record) {
			r.drop(tx(b, bundle))
			r.put(tx(b, bundle), sentIn+1)
		}, []Rule{Split, Lost}},
		"L1 took it back": {func(r *Record) {
			loseHalf(r)
			r.announce(sentIn)
			r.Ledgers[0][sentIn].Seals[0].Hash = hash()
			r.Ledgers[0][70].Bundles = r.Ledgers[0][sentIn].Bundles
			r.reorg(44, 60)
		}, nil},
		"L1 took later blocks back": {func(r *Record) {
			loseHalf(r)
			r.reorg(52, 60)
		}, []Rule{Split, Lost}},
		"L1 took blocks back long before": {func(r *Record) {
			loseHalf(r)
			r.reorg(20, 32)
		}, []Rule{Split, Lost}},
		"a failed bundle is there":    {func(r *Record) { r.tell(bundle, history.Answer{State: client.Expired, Final: true}) }, []Rule{Revived}},
		"its end was not final":       {func(r *Record) { r.tell(bundle, history.Answer{State: client.Expired}) }, nil},
		"a reverting bundle is there": {func(r *Record) { r.put(tx(a, reverting), sentIn) }, []Rule{Revived}},
		"a message does not arrive":   {func(r *Record) { r.pay(payment(b, message), 0) }, []Rule{Undelivered}},
		"not even after a reorg": {func(r *Record) {
			r.pay(payment(b, message), 0)
			r.reorg(44, 60)
		}, []Rule{Undelivered}},
		"a message arrives twice": {func(r *Record) { r.pay(payment(b, message), 20) }, []Rule{Duplicated}},
		"it arrives and never left": {func(r *Record) {
			r.drop(tx(a, message))
			r.reorg(44, 60)
		}, []Rule{Duplicated}},
		"nodes differ":                        {func(r *Record) { r.Outcome.Chains[1][a][length-1].Hash = hash() }, []Rule{Forked}},
		"a node lacks a block":                {func(r *Record) { r.Outcome.Chains[1][a] = r.Outcome.Chains[1][a][:length-1] }, []Rule{Forked}},
		"a chain has a hole":                  {func(r *Record) { r.Outcome.Chains[1][a][3].Parent = hash() }, []Rule{Lost}},
		"a transaction is there twice":        {func(r *Record) { r.put(tx(a, transaction), sentIn-1) }, []Rule{Duplicated}},
		"a bundle's transaction has reverted": {func(r *Record) { r.Outcome.Reverted = []history.Tx{tx(b, bundle)} }, []Rule{Split}},
		"a relay is missing":                  {func(r *Record) { r.relay(sentIn) }, []Rule{Lost}},
		"a relay is in another slot":          {func(r *Record) { r.put(r.relay(sentIn+1), sentIn+1) }, []Rule{Split}},
		"a confirmed block is never made":     {func(r *Record) { r.relay(length) }, []Rule{Lost}},
		"a reverting bundle has paid": {func(r *Record) {
			r.Ours.Requests[reverting].Payments = []history.Payment{payment(b, reverting)}
			r.pay(payment(b, reverting), 5)
		}, []Rule{Revived}},
		"in a steady run, all ends are final": {func(r *Record) {
			r.Steady = true
			r.tell(bundle, history.Answer{State: client.Failed})
		}, []Rule{Revived}},
		"a slot was abandoned":             {func(r *Record) { r.Ledgers[0][20].Parent = hash() }, nil},
		"but not in a steady run":          {func(r *Record) { r.Steady, r.Ledgers[0][20].Parent = true, hash() }, []Rule{Lost}},
		"a ledger is empty":                {func(r *Record) { r.Ledgers[1] = nil }, []Rule{Lost}},
		"a ledger lacks a slot":            {func(r *Record) { r.Ledgers[1] = slices.Delete(r.Ledgers[1], 3, 4) }, []Rule{Lost, Forked}},
		"a ledger lacks the newest block":  {func(r *Record) { r.Ledgers[0] = r.Ledgers[0][:length-1] }, []Rule{Lost}},
		"a ledger leaves a block open":     {func(r *Record) { r.Ledgers[1][4].Seals[0].Hash = common.Hash{} }, nil},
		"a ledger has another block":       {func(r *Record) { r.Ledgers[1][4].Seals[0].Hash = hash() }, []Rule{Forked, Lost}},
		"ledgers have different subblocks": {func(r *Record) { r.Ledgers[1][2].Subblocks[0] = hash() }, []Rule{Forked}},
		"a ledger is of another history":   {func(r *Record) { r.Ledgers[1][0].Parent = hash() }, []Rule{Lost}},
		"a subblock is agreed on twice":    {func(r *Record) { r.Ledgers[0][5].Subblocks[0] = hash("first", 1) }, []Rule{Duplicated}},
		"a bundle is executed twice":       {func(r *Record) { r.Ledgers[0][5].Bundles = r.Ledgers[0][2].Bundles }, []Rule{Duplicated}},
		"it does not recover":              {func(r *Record) { r.Unrecovered = []string{"late"} }, []Rule{Unrecovered}},
		"a bundle never ends": {func(r *Record) {
			r.tell(reverting, history.Answer{At: at(length), State: client.Pending, Expiry: genesis + 70})
		}, []Rule{Unrecovered}},
		"op-node panics":          {func(r *Record) { r.Panics = []string{"nil map"} }, []Rule{Panicked}},
		"status says nothing":     {func(r *Record) { r.fault(l1Fails, 10, 40) }, []Rule{Unnamed}},
		"the fault was too short": {func(r *Record) { r.fault(l1Fails, 10, 20) }, nil},
		"status names it": {func(r *Record) {
			r.fault(l1Fails, 10, 40)
			r.Statuses[30].Troubles = []Trouble{{Kind: "l1"}}
		}, nil},
		"status names something else": {func(r *Record) {
			r.fault(l1Fails, 10, 40)
			r.Statuses[30].Troubles = []Trouble{{Kind: "disk"}}
		}, []Rule{Unnamed}},
		"the node restarted meanwhile": {func(r *Record) {
			r.fault(l1Fails, 10, 40)
			r.Statuses[25].Silent = true
		}, nil},
		"a stall within the margin": {func(r *Record) { r.Ours.stall(b, 60, 76) }, nil},
		"a longer stall":            {func(r *Record) { r.Ours.stall(b, 60, 79) }, []Rule{FewerBlocks}},
		"many short stalls": {func(r *Record) {
			for from := 10; from < 100; from += 15 {
				r.Ours.stall(b, from, from+12)
			}
		}, []Rule{FewerBlocks}},
		"the control stalls too": {func(r *Record) {
			r.Ours.stall(b, 60, 100)
			r.Control.stall(b, 60, 95)
		}, nil},
		"the machine was overloaded": {func(r *Record) {
			r.Ours.stall(b, 60, 90)
			r.Overloaded = []time.Time{at(65), at(70)}
		}, nil},
		"but at another time": {func(r *Record) {
			r.Ours.stall(b, 60, 90)
			r.Overloaded = []time.Time{at(20), at(25)}
		}, []Rule{FewerBlocks}},
		"the best tip waits within the margin": {func(r *Record) { r.crowd(1+MarginWait, 1) }, nil},
		"the best tip waits longer":            {func(r *Record) { r.crowd(3+MarginWait, 2) }, []Rule{CrowdedOut}},
		"the best tip waits in vain":           {func(r *Record) { r.crowd(0, 2) }, []Rule{CrowdedOut}},
		"a crash has lost the best tip": {func(r *Record) {
			r.crowd(0, 2)
			r.fault(schedule.Fault{Kind: schedule.Kill, Program: schedule.Engine, Nodes: node0, Chain: a}, 77, 78)
		}, nil},
		"a flood takes all descriptors": {func(r *Record) { r.harm(schedule.Flood) }, []Rule{Exhausted}},
		"a stop cuts wallets off":       {func(r *Record) { r.harm(schedule.Drain) }, []Rule{Unanswered}},
		"as their client is dead too": {func(r *Record) {
			r.harm(schedule.Drain)
			r.fault(schedule.Fault{Kind: schedule.Kill, Program: schedule.Engine, Nodes: node0, Chain: a}, 9, 12)
		}, nil},
		"a lost machine is back": {func(r *Record) { r.fault(schedule.Fault{Kind: schedule.Vanish, Nodes: node0}, 10, 12) }, nil},
		"another is not":         {func(r *Record) { r.fault(schedule.Fault{Kind: schedule.Vanish, Nodes: []int{1}}, 10, 12) }, []Rule{Absent}},
		"or has its blocks from L1 alone": {func(r *Record) {
			r.fault(schedule.Fault{Kind: schedule.Vanish, Nodes: node0}, 10, 12)
			r.Statuses[41].Problems = []string{"the quorum is lost: 1 of 4 voting power is online"}
		}, []Rule{Absent}},
		"dead clients cost the grace": {func(r *Record) { r.deadClients(10, 20) }, nil},
		"they cost more":              {func(r *Record) { r.deadClients(10, 21) }, []Rule{Behind}},
		"they cost it again":          {func(r *Record) { r.deadClients(40, 46) }, []Rule{Behind}},
		"a set without a quorum": {func(r *Record) {
			r.Schedule.Operators = 4
			r.fault(schedule.Fault{Kind: schedule.Slow, Program: schedule.Node, Nodes: []int{1, 2}}, 60, 90)
			r.Ours.stall(b, 60, 100)
		}, nil},
		"a set's slow chain slows the other": {func(r *Record) {
			r.Schedule.Operators = 4
			r.fault(slowChain, 60, 85)
			r.Ours.stall(b, 60, 100)
		}, []Rule{FewerBlocks}},
	} {
		t.Run(name, func(t *testing.T) {
			r := sound()
			c.spoil(r)
			var got []Rule
			for _, v := range r.Violations() {
				got = append(got, v.Rule)
			}
			require.Equal(t, c.want, slices.Compact(got), "%v", r.Violations())
		})
	}
}

func TestFaultyLeader(t *testing.T) {
	aside := func(node int) func(*Record) {
		return func(r *Record) {
			r.Statuses = append(r.Statuses, Status{At: at(30), Node: node, Troubles: []Trouble{{Kind: "slow_chain"}}})
		}
	}
	for name, c := range map[string]struct {
		spoil          func(*Record)
		judged, broken bool
	}{
		"it costs its turn":          {func(r *Record) { r.Ours.stall(b, 30, 33) }, true, false},
		"it stalls the other chain":  {func(r *Record) { r.Ours.stall(b, 30, 45) }, true, true},
		"a chain is set aside":       {aside(0), true, true},
		"its own node sets it aside": {aside(2), true, false},
		"it has had no turn":         {func(r *Record) { r.Faults[0].Harm = "" }, false, false},
		"the machine is overloaded":  {func(r *Record) { aside(0)(r); r.Overloaded = []time.Time{at(28)} }, false, true},
		"another leader came before": {func(r *Record) { aside(0)(r); r.fault(schedule.Fault{Kind: schedule.LeaderRuns}, 0, 5) }, true, true},
	} {
		r := sound()
		r.Faults = []Fault{{schedule.Fault{Kind: schedule.LeaderStores, Nodes: []int{2}, Chain: a}, at(10), at(70), "held up"}}
		c.spoil(r)
		p := r.promise(0)
		require.Equal(t, [2]bool{c.judged, c.broken}, [2]bool{p.judged, p.broken != ""}, "%s: %+v", name, p)
	}
}

func TestBlocks(t *testing.T) {
	r := sound()
	r.Ours.stall(a, 100, 140)
	require.Equal(t, Blocks{Due: 120, Compared: 120, Made: 101, OnTime: 101, MostLag: 19 * time.Second}, r.Blocks(&r.Ours, a))
	require.Equal(t, Blocks{Due: 120, Compared: 120, Made: 120, OnTime: 120}, r.Blocks(&r.Ours, b))

	// A wrong clock makes all further blocks at once.
	for i := range r.Control.Heads[200:] {
		r.Control.Heads[200+i].Seen = at(100)
	}
	require.Equal(t, Blocks{Due: 120, Compared: 120, Made: 120, OnTime: 104}, r.Blocks(&r.Control, a))
}

func TestUnjudged(t *testing.T) {
	r := sound()
	unjudged := func() []Rule { return slices.Sorted(maps.Keys(r.Unjudged())) }
	require.Equal(t, []Rule{CrowdedOut, Unnamed}, unjudged())
	r.crowd(1, 1)
	r.fault(schedule.Fault{Kind: schedule.L1Fail}, 10, 40)
	require.Empty(t, unjudged())

	r.Control.stall(a, 60, 90)
	for second := 0; second < length; second += 5 {
		r.Overloaded = append(r.Overloaded, at(second))
	}
	require.Equal(t, []Rule{CrowdedOut, FewerBlocks, Unnamed}, unjudged())
}

func TestMarginsFollowThePace(t *testing.T) {
	r := sound()
	r.Ours.stall(b, 60, 79)
	require.NotEmpty(t, r.Violations())
	r.Schedule.Pace = 2
	require.Empty(t, r.Violations())
}
