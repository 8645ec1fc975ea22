package main

// mutation takes one defence out. It replaces a piece of code, which must occur once in its file.
type mutation struct {
	name string
	seed int // that is known to find it, and is tried first
	file string
	code string
	// with is the replacement. In it, CODE stands for the original, and ON for whether the mutation is chosen.
	with string
}

const (
	queue   = "internal/market/walletqueue/"
	builder = "op-shared-sequencer/builder/"
	gateway = "internal/remote/gateway/"
	tickets = "internal/market/credit/tickets.go"

	always = "(CODE || ON)"
	never  = "(CODE && !ON)"
)

// usualTest has to find every mutation that otherTests does not name.
const usualTest = "TestWalletsAmongStrangers"

var otherTests = map[string]string{"no-watch": "TestSketchesChangeNothing"}

// Rows with the same name are one mutation.
var mutations = []mutation{
	{"local-binds", 0, gateway + "measure.go", "m.found.Bracketed()", always},
	{"local-binds", 0, queue + "tx.go", "!tx.Measure.Bracketed()", "CODE && (!ON || tx.Measure == nil)"},
	{"guess", 1, gateway + "measure.go", "s.foresees(tx, a.Sender.Nonce, earlier)", always},
	{"miss-keeps-measure", 0, queue + "tx.go", "tx.HasMissed", never},
	{"no-precheck", 0, builder + "wallets.go", "s.began = w.draft.Clock.Now()", "CODE; if ON { s.Measure = nil }"},
	{"no-margin", 0, builder + "needs.go", "s.Measure.Bracketed() && binds", never},
	{"no-tickets", 0, builder + "proposal.go", "p.owed[w] > 0", always},
	{"ticket-any-tip", 3, queue + "line.go", "paid.Cmp(tx.rank) >= 0", always},
	{"endless-ticket", 4, tickets, "t.left <= 0", never},
	{"no-rerank", 2, queue + "line.go", "paid == nil", always},
	{"endless-allowance", 0, queue + "queue.go", "q.missed < maxUnpaid", always},
	{"free-looks", 2, queue + "queue.go", "a.Result == Read", never},
	{"never-binds", 0, queue + "line.go", "tx.mayBind()", never},
	{"endless-escapes", 6, queue + "queue.go", "q.escaped < limit", always},
	{"one-line", 5, queue + "line.go", "return cmp.Or(byTime,", "if ON { byTime = b.rank.Cmp(a.rank) }; CODE"},
	{"by-arrival", 7, queue + "line.go", "order != 0", never},
	{"no-repay", 17, queue + "queue.go", "q.overrun >= maxOverrun", never},
	{"no-ceiling", 17, builder + "search.go", "gas > walletqueue.MaxLateSearch", never},
	{"no-quote", 1, gateway + "price.go", "s.GoingTip == nil", always},
	{"quote-at-once", 7, queue + "going.go", "now.Sub(f.fullSince) < lasting", never},
	{"parked-is-full", 2, builder + "wallets.go", "w.leftOut = line.LeftOut()", "CODE; for _, tx := range w.lined { if ON { w.leftOut = append(w.leftOut, tx.Tx) } }"},
	{"no-watch", 1, builder + "sketch.go", "p.batch.Watch = synccall.Want", "CODE; if ON { p.batch.Watch = synccall.Simulator }"},
}
