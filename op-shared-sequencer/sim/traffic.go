package sim

import (
	"fmt"
	"math/big"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/marktest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// traffic is what users send.
type traffic struct {
	s       *sim
	nonces  map[int]map[sequence.ChainID]uint64
	bundles []*sentBundle
	wallets []*walletTx
	crowded map[sequence.ChainID]int // senders who have asked for a relay
	stopped bool
}

// sentBundle is a bundle and where its own transactions belong.
type sentBundle struct {
	bundle   *sequence.Bundle
	hash     common.Hash
	txs      []sentTx
	envelope []byte // nil: it is sent as it is
	strays   bool   // it sends a message to another dependency set
	fate
}

type sentTx struct {
	chain sequence.ChainID
	hash  common.Hash
}

func (t sentTx) String() string { return fmt.Sprintf("%s on %s", t.hash.TerminalString(), t.chain) }

func (t *traffic) init(s *sim) {
	t.s, t.nonces, t.crowded = s, map[int]map[sequence.ChainID]uint64{}, map[sequence.ChainID]int{}
}

func (t *traffic) chain() sequence.ChainID { return pick(t.s, t.s.honestlyOwned()...) }

// plain sends a plain transaction to the pools of all operators' engines.
func (t *traffic) plain() {
	if t.stopped {
		return
	}
	user, id := firstPlain+t.s.rng.Intn(firstSender-firstPlain), t.chain()
	if t.nonces[user] == nil {
		t.nonces[user] = map[sequence.ChainID]uint64{}
	}
	raw := transaction(user, id, t.nonces[user][id], enginefake.Log("plain"))
	t.nonces[user][id]++
	for _, o := range t.s.ops {
		t.s.schedule(t.s.now+t.s.between(5, 300), nil, func() { o.engines[id].AddToPool(raw) })
	}
	t.s.schedule(t.s.now+t.s.between(100, 1500), nil, t.plain)
}

// bundle sends a bundle to an operator, which passes it on to the others.
func (t *traffic) bundle() {
	s := t.s
	user := firstSender + len(t.bundles)
	if t.stopped || user > lastSender-5 {
		return
	}
	first := t.chain()
	second := t.chain()
	for second == first {
		second = t.chain()
	}
	sent := &sentBundle{bundle: &sequence.Bundle{Expiry: s.slot() + sequence.Slot(3+s.rng.Intn(30))}}
	add := func(id sequence.ChainID, nonce uint64, ops ...enginefake.Op) {
		raw := transaction(user, id, nonce, ops...)
		sent.txs = append(sent.txs, sentTx{id, enginefake.Hash(raw)})
		sent.bundle.Items = append(sent.bundle.Items, sequence.BundleItem{Chain: id, Transaction: raw})
	}
	sends := !s.apart(first, second) || s.chance(40)
	sent.strays = sends && s.apart(first, second)
	relayOn := func(id sequence.ChainID) {
		if sends {
			sent.bundle.Items = append(sent.bundle.Items, sequence.BundleItem{Chain: id})
		}
	}
	if sends {
		add(first, 0, enginefake.Send(second))
	} else {
		add(first, 0, enginefake.Log("no message"))
	}
	switch s.rng.Intn(6) {
	case 0: // on one chain
	case 1:
		add(second, 0, s.plan.sizes.padding(len(t.bundles))...)
	case 2:
		relayOn(second)
		add(second, 0, enginefake.Revert("no"))
	default:
		relayOn(second)
		add(second, 0, enginefake.Log("arrived"))
		if len(t.bundles)%2 == 0 {
			add(first, 1)
			break
		}
		sent.bundle.Terms = &sequence.Terms{Rebate: rebateGas * enginefake.BaseFee, ReplacementID: common.BigToHash(big.NewInt(int64(user)))}
		raw := paying(user, first, 1)
		sent.txs = append(sent.txs, sentTx{first, enginefake.Hash(raw)})
		sent.bundle.Items = append(sent.bundle.Items, sequence.BundleItem{Chain: first, Transaction: raw})
	}
	if sent.bundle.Terms != nil {
		if err := sent.bundle.Sign(accounts()[user].key); err != nil {
			panic(err) // the key is a constant
		}
	}
	t.vary(sent, user)
	t.mark(sent, user)
	sent.hash = sent.bundle.Hash()
	t.bundles = append(t.bundles, sent)
	at := s.ops[s.rng.Intn(len(s.ops))]
	if at.up {
		s.schedule(s.now, at, func() {
			t.encrypt(at, sent, user)
			at.submit(sent)
			if sent.cancels {
				at.after(time.Duration(user%4)*400*time.Millisecond, func() { at.cancel(sent, user) })
			}
		})
	}
	pause := s.between(200, 1500)
	if s.lane.key != nil { // so that subblocks have several envelopes
		pause /= 3
	}
	s.schedule(s.now+pause, nil, t.bundle)
}

// mark marks some bundles in a set that has begun at the newest version. Few, because their signatures are new in each run.
func (t *traffic) mark(b *sentBundle, user int) {
	if t.s.plan.amendment.after > 0 || user%7 != 3 {
		return
	}
	b.bundle = marktest.Mark(b.bundle, common.Address{}, accounts()[user].key)
	b.txs = nil
	for _, it := range b.bundle.Items {
		if !it.Relay() {
			b.txs = append(b.txs, sentTx{it.Chain, enginefake.Hash(it.Transaction)})
		}
	}
}

// rebateGas is the gas that the first transaction of some bundles gets back.
const rebateGas = 5000

// paying makes a transaction whose priority fee is enough for the rebate.
func paying(user int, id sequence.ChainID, nonce uint64) []byte {
	key := fmt.Sprintf("%d/%d/%d/paying", user, id, nonce)
	if raw, ok := signed.Load(key); ok {
		return raw.([]byte)
	}
	raw := enginefake.Sign(accounts()[user].key, id, &types.DynamicFeeTx{Nonce: nonce, GasTipCap: big.NewInt(enginefake.BaseFee), GasFeeCap: big.NewInt(2 * enginefake.BaseFee)})
	signed.Store(key, raw)
	return raw
}

func (o *operator) take(b *sentBundle) (err error) {
	if b.envelope != nil {
		_, err = o.lane.Add(b.envelope)
	} else {
		_, err = o.pool.Add(b.bundle)
	}
	if err != nil {
		o.s.trace(o, "does not take bundle %s: %v", b.hash, err)
	}
	return err
}

// transaction makes a transaction. Signing takes longer than all that follows, and the
// same are sent in every run.
func transaction(user int, id sequence.ChainID, nonce uint64, ops ...enginefake.Op) []byte {
	key := fmt.Sprintf("%d/%d/%d/%v", user, id, nonce, ops)
	if raw, ok := signed.Load(key); ok {
		return raw.([]byte)
	}
	raw := enginefake.Tx(accounts()[user].key, id, nonce, ops...)
	signed.Store(key, raw)
	return raw
}

var signed sync.Map
