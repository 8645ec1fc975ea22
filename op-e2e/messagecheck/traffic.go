package messagecheck

import (
	"context"
	"errors"
	"fmt"
	"math/big"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/log"
	gethrpc "github.com/ethereum/go-ethereum/rpc"

	"github.com/ethereum-optimism/optimism/op-core/interop/messages"
	"github.com/ethereum-optimism/optimism/op-core/predeploys"
	"github.com/ethereum-optimism/optimism/op-service/eth"
	"github.com/ethereum-optimism/optimism/op-service/eth/safety"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/generator"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
)

// Accounts of the development mnemonic: the first one's messages are forced into blocks,
// the next ones send the traffic, the last one is the load's.
const (
	villain     = 0
	firstSender = 1
)

const (
	attemptTime = time.Minute // one attempt, from its first call to its result
	acceptTime  = 10 * time.Second
	pollTime    = 100 * time.Millisecond
)

// placed is a transaction of a chain.
type placed struct {
	chain uint64
	tx    common.Hash
}

// attempt is one try of a user to have messages executed.
type attempt struct {
	way      string   // how
	forged   *forgery // nil: it is valid
	messages int      // it has to execute
	txs      []placed // its transactions, and those that relay for it when they are known
	verdict  verdict
	rule     string // that refused it, see refuser
	why      string // the answer to the user
	// expires is when the message of a forgery does: from then on two rules may refuse it.
	expires, answered time.Time
}

func (a *attempt) String() string {
	what := "valid"
	if a.forged != nil {
		what = "forged, " + a.forged.name
	}
	for _, tx := range a.txs {
		what += fmt.Sprintf(", %s on %d", tx.tx, tx.chain)
	}
	return fmt.Sprintf("%s (%s)", a.way, what)
}

// verdict is the result of an attempt, as the user sees it.
type verdict string

const (
	executed verdict = "executed"
	refused  verdict = "refused"
	late     verdict = "late" // its slots, or its message's time, were over before it was tried
	unknown  verdict = "unknown"
)

// traffic is what users send to all operators, over all chains.
type traffic struct {
	d    *devnet.Devnet
	log  log.Logger
	book *book
	seed uint64

	mu       sync.Mutex
	attempts []*attempt
}

func newTraffic(d *devnet.Devnet, expiry time.Duration, seed uint64, l log.Logger) *traffic {
	t := &traffic{d: d, log: l, book: &book{expiry: expiry}, seed: seed}
	for _, r := range d.Genesis().Rollup {
		t.book.blockTime = max(t.book.blockTime, time.Duration(r.BlockTime)*time.Second)
	}
	return t
}

// send sends until ctx ends, and returns when all results are known.
func (t *traffic) send(ctx context.Context) {
	ways := []func(*sender, context.Context) error{
		(*sender).relays, (*sender).relays, (*sender).later, (*sender).later,
		(*sender).forgedBundle, (*sender).forgedBundle, (*sender).forgedTransaction, (*sender).forgedTransaction,
	}
	var flows []generator.Flow
	for i, way := range ways {
		s := t.sender(firstSender + uint64(i))
		flows = append(flows, generator.Flow{Every: pollTime, Send: func(ctx context.Context, _ int) error {
			// What was sent is followed to its end, also when the time is over.
			one, cancel := context.WithTimeout(context.WithoutCancel(ctx), pace.Of(attemptTime))
			defer cancel()
			return way(s, one)
		}})
	}
	defer generator.Start(ctx, func(err error) { t.log.Warn("Attempt was not made", "err", err) }, flows...).Stop()
	<-ctx.Done()
}

func (t *traffic) add(a *attempt) {
	t.mu.Lock()
	defer t.mu.Unlock()
	a.answered = time.Now()
	t.attempts = append(t.attempts, a)
	t.log.Info("Attempt", "what", a, "verdict", a.verdict, "rule", a.rule, "why", a.why)
}

// sender is one account, which does one thing at a time.
type sender struct {
	t       *traffic
	account devnet.Account
	rng     *rand.Rand
}

func (t *traffic) sender(user uint64) *sender {
	return &sender{t, devnet.MustUser(user), rand.New(rand.NewPCG(t.seed, user))}
}

// operator is one of them, whoever leads.
func (s *sender) operator() *devnet.Operator {
	return s.t.d.Operator(s.rng.IntN(len(s.t.d.Operators())))
}

// chains are the rollups of a dependency set, in a random order. There are at least two.
func (s *sender) chains() []uint64 { return shuffled(s.rng, shuffled(s.rng, linkedSets(s.t.d))[0]) }

// onHeads is the devnet for bundles whose nonces follow the chains' heads: their senders have nothing
// else under way.
type onHeads struct{ *devnet.Devnet }

func (d onHeads) Nonce(ctx context.Context, chain uint64, addr common.Address) (uint64, error) {
	n, err := d.Client(chain).NonceAt(ctx, addr, nil)
	if err != nil {
		return 0, fmt.Errorf("nonce of %s on chain %d: %w", addr, chain, err)
	}
	return n, nil
}

func (s *sender) newBundle() *devnet.Bundle { return devnet.NewBundle(onHeads{s.t.d}) }

// relays sends a message from one chain to another in one slot, and in half of the cases
// what arrives there on to the third.
func (s *sender) relays(ctx context.Context) error {
	a := &attempt{way: "bundle: relay"}
	b, _ := s.relayed(a, 1+s.rng.IntN(2))
	return s.bundle(ctx, a, b)
}

// relayed is a bundle that takes ETH over some chains, to accounts that nobody has used. The
// last of them sends some of it back. Also the chain on which that is.
func (s *sender) relayed(a *attempt, hops int) (*devnet.Bundle, uint64) {
	chains, from, value := s.chains(), s.account, eth.Ether(1).ToBig()
	hops = min(hops, len(chains)-1)
	b := s.newBundle()
	for i := range hops {
		to := devnet.MustFresh()
		b.Tx(from, devnet.SendETH(chains[i], 0, to.Address, chains[i+1], value)).Relay(chains[i+1])
		from, value = to, new(big.Int).Div(value, big.NewInt(2))
	}
	a.messages += hops
	if hops > 1 {
		a.way += fmt.Sprintf(" over %d chains", hops+1)
	}
	return b.Tx(from, devnet.Transfer(chains[hops], 0, s.account.Address, value)), chains[hops]
}

// later executes a message that is in an earlier block, by a transaction of the user's own:
// alone in a bundle, or through an engine's pool.
func (s *sender) later(ctx context.Context) error {
	chains := s.chains()
	m, err := s.initiate(ctx, chains[0], chains[1])
	if err != nil {
		return err
	}
	tx, err := devnet.ValidateMessage(chains[1], 0, m, true)
	if err != nil {
		return err
	}
	if s.rng.IntN(2) == 0 {
		return s.bundle(ctx, &attempt{way: "bundle: execution", messages: 1}, s.newBundle().Tx(s.account, tx))
	}
	return s.transaction(ctx, &attempt{way: "pool: execution", messages: 1}, m, tx)
}

// forge chooses a message and a way to spoil it.
func (s *sender) forge(ctx context.Context, chain uint64) (m messages.Message, f *forgery, err error) {
	kinds := append(forgeries(), betweenSets(s.t.d)...)
	linked, _ := others(s.t.d, chain)
	// Until a message has been sent, and as long as none has expired, there is not every kind.
	err = devnet.WaitFor(ctx, "a message to forge", func(context.Context) (ok bool, _ error) {
		f = kinds[s.rng.IntN(len(kinds))]
		m, ok = s.t.book.pick(s.rng, linked, f.old)
		return ok || f.foreign, nil
	})
	if err == nil && f.foreign {
		m, err = s.initiateFor(ctx, f, chain)
	}
	return m, f, err
}

// forgedBundle sends an invalid execution in a bundle. Some of these bundles begin with a relay that
// is valid, of which nothing may stay either.
func (s *sender) forgedBundle(ctx context.Context) error {
	a, chain := &attempt{way: "bundle: execution"}, s.chains()[0]
	b := s.newBundle()
	if s.rng.IntN(3) == 0 {
		a.way = "bundle: relay, execution"
		b, chain = s.relayed(a, 1)
	}
	m, f, err := s.forge(ctx, chain)
	if err != nil {
		return err
	}
	tx, err := f.tx(chain, m)
	if err != nil {
		return err
	}
	a.forged, a.expires, a.messages = f, s.t.book.expires(&m), 1 // the relay is not counted: it is nothing without the rest
	return s.bundle(ctx, a, b.Tx(s.account, tx))
}

// forgedTransaction sends an invalid execution to an engine's pool, which takes it in: here the
// engines ask nobody (see Prepare). Leaders have to leave it out.
func (s *sender) forgedTransaction(ctx context.Context) error {
	chain := s.chains()[0]
	m, f, err := s.forge(ctx, chain)
	if err != nil {
		return err
	}
	if f.rule != 0 && !f.asked() {
		return nil // nobody would say which rule has kept it out
	}
	tx, err := f.tx(chain, m)
	if err != nil {
		return err
	}
	return s.transaction(ctx, &attempt{way: "pool: execution", forged: f, expires: s.t.book.expires(&m), messages: 1}, m, tx)
}

// bundle sends a bundle to an operator and follows it to its end.
func (s *sender) bundle(ctx context.Context, a *attempt, b *devnet.Bundle) error {
	args, hashes, err := b.Sign(ctx)
	if err != nil {
		return err
	}
	var txs []placed
	for i, h := range hashes {
		if h != (common.Hash{}) { // else it is a relay step
			txs = append(txs, placed{uint64(*args.Items[i].ChainID), h})
		}
	}
	c := s.operator().RPC()
	a.txs, a.verdict = txs, unknown
	defer s.t.add(a)
	sent, err := c.SendBundle(ctx, args)
	if err != nil {
		a.why = err.Error()
		if rpc.ErrorCode(err) != 0 {
			a.verdict, a.rule = refused, refuser(a.why)
		}
		return nil
	}
	st, err := c.WaitBundle(ctx, sent.BundleHash)
	if err != nil {
		a.why = err.Error()
		return nil
	}
	if st.Failure != nil {
		a.why = st.Failure.Reason
		a.rule = refuser(a.why)
	}
	switch st.State {
	case bundlepool.Executed, bundlepool.Safe:
		a.verdict, a.txs = executed, nil
		for _, it := range st.Items {
			a.txs = append(a.txs, placed{uint64(it.ChainID), it.TxHash})
		}
		for _, p := range a.txs {
			if _, err := s.t.mined(ctx, p); err != nil {
				a.why = err.Error()
			}
		}
	case bundlepool.Failed:
		a.verdict = refused
	case bundlepool.Expired:
		a.verdict = late
	default:
		a.why = fmt.Sprintf("the bundle is %s: %s", st.State, a.why)
	}
	return nil
}

// transaction sends a transaction that executes m to an engine's pool, and waits until it is
// in a block or in nobody's pool.
func (s *sender) transaction(ctx context.Context, a *attempt, m messages.Message, tx devnet.Tx) error {
	o := s.operator()
	if a.forged == nil {
		// Right after its block the message is not in every operator's history yet.
		waiting, cancel := context.WithTimeout(ctx, pace.Of(acceptTime))
		defer cancel()
		if err := devnet.WaitFor(waiting, fmt.Sprintf("the ingress check of operator %d", o.Index()), func(ctx context.Context) (bool, error) {
			err := s.t.check(ctx, o, tx)
			return err == nil, err
		}); err != nil {
			a.verdict, a.why, a.rule = refused, err.Error(), refuser(err.Error())
			s.t.add(a)
			return nil
		}
	} else if a.forged.asked() {
		if err := s.t.check(ctx, o, tx); err != nil {
			a.why, a.rule = err.Error(), refuser(err.Error())
		} else {
			a.why = "the ingress check has nothing against it"
		}
	}
	p, err := s.post(ctx, o, tx)
	if err != nil {
		return err
	}
	a.txs, a.verdict = []placed{p}, unknown
	defer s.t.add(a)
	receipt, err := s.t.mined(ctx, p)
	switch {
	case errors.Is(err, errDropped) && a.forged == nil && age(&m) > s.t.book.expiry:
		a.verdict, a.why = late, err.Error()
	case errors.Is(err, errDropped) && a.forged == nil:
		a.verdict, a.why = refused, err.Error()
	case errors.Is(err, errDropped) && a.rule != "":
		a.verdict = refused
	case err != nil:
		a.why = err.Error()
	case receipt.Status == types.ReceiptStatusSuccessful:
		a.verdict = executed
	default: // the contract has reverted: there is no executing message
		a.verdict, a.rule = refused, byContract
	}
	return nil
}

// post gives the sender's next transaction to an operator's pool.
func (s *sender) post(ctx context.Context, o *devnet.Operator, tx devnet.Tx) (p placed, err error) {
	c := o.Client(tx.Chain)
	if tx.Nonce, err = c.NonceAt(ctx, s.account.Address, nil); err != nil {
		return p, err
	}
	signed, err := s.account.Sign(tx)
	if err != nil {
		return p, err
	}
	if err := c.SendTransaction(ctx, signed); err != nil {
		return p, fmt.Errorf("chain %d, pool of operator %d: %w", tx.Chain, o.Index(), err)
	}
	return placed{tx.Chain, signed.Hash()}, nil
}

// check asks an operator what an engine's pool asks about a transaction that executes
// messages (op-geth: --rollup.interoprpc).
func (t *traffic) check(ctx context.Context, o *devnet.Operator, tx devnet.Tx) error {
	head, err := o.Header(ctx, tx.Chain, nil)
	if err != nil {
		return err
	}
	in := messages.ExecutingDescriptor{
		ChainID: eth.ChainIDFromUInt64(tx.Chain), Timestamp: head.Time + t.d.Genesis().Rollup[tx.Chain].BlockTime,
	}
	return must.Get(gethrpc.DialHTTP(o.SharedSequencerURL())).CallContext(ctx, nil, "supervisor_checkAccessList", tx.AccessList[0].StorageKeys, safety.CrossUnsafe, in)
}

// errDropped: a transaction is in no block, and in no operator's pool any more.
var errDropped = errors.New("all pools have dropped it")

// dropTime is for how long a transaction has to be nowhere: one look may miss it on its way
// from a pool into a block, or to another operator.
const dropTime = 2 * time.Second

// mined waits until a transaction is in a block of every operator's chain, and their heads show
// it. It fails with errDropped when that will not come.
func (t *traffic) mined(ctx context.Context, p placed) (*types.Receipt, error) {
	var receipt *types.Receipt
	var nowhere time.Time // since when
	err := devnet.WaitFor(ctx, fmt.Sprintf("transaction %s on chain %d", p.tx, p.chain), func(ctx context.Context) (bool, error) {
		gone, in := 0, 0
		for _, o := range t.d.Operators() {
			c := o.Client(p.chain)
			// What is in a block is found, too.
			_, pending, err := c.TransactionByHash(ctx, p.tx)
			switch {
			case errors.Is(err, ethereum.NotFound):
				gone++
				continue
			case err != nil:
				return false, err
			case pending:
				continue
			}
			if receipt, err = c.TransactionReceipt(ctx, p.tx); err != nil {
				return false, err
			}
			if head, err := c.BlockNumber(ctx); err != nil || head < receipt.BlockNumber.Uint64() {
				return false, err
			}
			in++
		}
		switch {
		case gone < len(t.d.Operators()):
			nowhere = time.Time{}
		case nowhere.IsZero():
			nowhere = time.Now()
		}
		return in == len(t.d.Operators()) || !nowhere.IsZero() && time.Since(nowhere) > pace.Of(dropTime), nil
	})
	if err == nil && !nowhere.IsZero() {
		return nil, errDropped
	}
	return receipt, err
}

// initiate sends a message by a plain transaction through an engine's pool, and returns it
// when its block is everywhere.
func (s *sender) initiate(ctx context.Context, source, dest uint64) (messages.Message, error) {
	var none messages.Message
	fail := func(err error) (messages.Message, error) {
		return none, fmt.Errorf("sending a message on chain %d: %w", source, err)
	}
	p, err := s.post(ctx, s.operator(), devnet.SendETH(source, 0, s.account.Address, dest, big.NewInt(1)))
	if err != nil {
		return fail(err)
	}
	r, err := s.t.mined(ctx, p)
	if err != nil {
		return fail(err)
	}
	for _, l := range r.Logs {
		if l.Address != predeploys.L2toL2CrossDomainMessengerAddr {
			continue
		}
		m := devnet.MessageOf(l, source, s.t.d.Genesis().Rollup[source].TimestampForBlock(l.BlockNumber))
		s.t.book.add(m)
		return m, nil
	}
	return fail(fmt.Errorf("transaction %s has status %d and sent none", p.tx, r.Status))
}
