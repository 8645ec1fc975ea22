package synccall_test

import (
	"fmt"
	"math/big"
	"math/rand"
	"slices"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/params"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// From a seed, wallets do the same at a gateway and at a plain client, whose apps call local contracts. All answers, receipts and
// states are equal, but for what spec/gateway.md#differences-from-a-client lists. A request that needs a sick chain may get an
// error that viem retries instead.
func TestGatewayIsLikeOneChain(t *testing.T) {
	for _, seed := range testflags.Seeds(12) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			o := &twins{node: newNode(t, 0), rng: rand.New(rand.NewSource(seed))}
			o.clients = []clientKind{ownEngine, otherClient, ownEngine, oldRelease}[uint64(seed)%4]
			for _, r := range o.rollups {
				r.wires.become(o.clients)
			}
			t.Log("the gateway's client is", o.clients)
			rounds := slices.Concat(slices.Repeat([]func(){o.wander}, 6), []func(){o.longGap, o.burst, o.spendAtOnce, o.spendOverReorg, o.trade, o.cutOff, o.slip})
			rounds = append(rounds, o.dependOnConfirmed, o.hiccup, o.hungNeighbour, o.hungClient, o.restartingClient, o.laggingClients, o.setAside, o.throttled)
			rounds = append(rounds, o.heavyReads, o.batches, o.rateLimited, o.previews)
			for i, round := range o.rng.Perm(len(rounds)) {
				o.users, o.payees, o.sent, o.story = wallets[3*i:3*i+3], wallets[3*i+3:3*i+6], nil, nil
				rounds[round]()
				o.settle()
			}
		})
	}
}

// twins has other users in each round. They pay those of the next, so that no result depends on the order within a block.
type twins struct {
	*node
	clients       clientKind
	rng           *rand.Rand
	users, payees []enginetest.Account
	sent          []order
	story         []string
	slower        int // by how many blocks the gateway has last settled later
}

// same asks both sides.
func same[T any](o *twins, what string, ask func(chain uint64) T) T {
	o.t.Helper()
	want, got := ask(single), ask(chainA)
	require.Equal(o.t, want, got, "%s, after:\n%s", what, strings.Join(o.story, "\n"))
	return got
}

// kind is the part of an error by which wallets know it.
func kind(err error) string {
	text, _, _ := strings.Cut(fmt.Sprint(err), ":")
	return text
}

func (o *twins) next(from enginetest.Account) uint64 {
	return same(o, "the pending nonce", func(chain uint64) uint64 { return must(o.rpcOf(chain).PendingNonceAt(o.ctx, from.Addr)) })
}

// draw returns a transaction to one of some apps. The zero address stands for a payee.
func (o *twins) draw(from enginetest.Account, nonce uint64, to ...common.Address) order {
	tx := order{from: from, nonce: nonce, to: to[o.rng.Intn(len(to))], gas: 200_000, tip: wide(params.GWei<<o.rng.Intn(3) + uint64(len(o.story)))}
	if tx.to == (common.Address{}) {
		tx.to, tx.gas = o.payees[o.rng.Intn(len(o.payees))].Addr, params.TxGas
	}
	return tx
}

var anyApp = []common.Address{{}, {}, enginetest.Log, staysPut, counts, counts, counts, refuses, refuels, strays}

func (o *twins) send(tx order) {
	o.t.Helper()
	o.story = append(o.story, fmt.Sprintf("%.2x sends nonce %d to %.2x with %v wei and the tip %d", tx.from.Addr[:], tx.nonce, tx.to[:], tx.value, tx.tip))
	looks := o.pool.looks.Load()
	answer := same(o, "the answer", func(chain uint64) string { return kind(o.node.send(tx.signed(chain))) })
	require.LessOrEqual(o.t, o.pool.looks.Load(), looks+1, "sending waits for no verdict, or a batch would wait for each")
	o.story[len(o.story)-1] += ": " + answer
	o.sent = append(o.sent, tx)
}

// wander has the users estimate, send, replace, cancel, leave gaps, pay and run dry.
func (o *twins) wander() {
	for range 30 {
		from := o.users[o.rng.Intn(len(o.users))]
		next := o.next(from)
		tx := o.draw(from, []uint64{next, next, next, next + 1 + uint64(o.rng.Intn(2)), uint64(o.rng.Intn(int(next) + 1))}[o.rng.Intn(5)], anyApp...)
		if tx.nonce <= next { // what has waited behind a gap may lack its ether: see the differences
			tx.value = ethers(uint64(o.rng.Intn(4) / 2 * (1 + o.rng.Intn(2))))
		}
		if o.rng.Intn(3) == 0 {
			same(o, "the estimate", func(chain uint64) string {
				_, err := o.rpcOf(chain).EstimateGas(o.ctx, tx.call())
				return kind(err)
			})
		}
		o.send(tx)
		switch o.rng.Intn(25) {
		case 0:
			o.story = append(o.story, "a restart")
			o.restart()
		case 1:
			o.settle()
		}
	}
}

// longGap loses the first request of a burst.
func (o *twins) longGap() {
	for _, nonce := range append(o.rng.Perm(bundlepool.DefaultConfig().MaxPerSender), -1) {
		o.send(o.draw(o.users[0], uint64(nonce+1), counts))
	}
	o.settle()
	require.LessOrEqual(o.t, o.slower, 1)
}

func (o *twins) burst() {
	for nonce := range uint64(20 + o.rng.Intn(10)) {
		o.send(o.draw(o.users[0], nonce, []common.Address{{}, counts}[nonce%2]))
	}
	o.settle()
	require.LessOrEqual(o.t, o.slower, 1)
}

func (o *twins) balance(chain uint64, of common.Address) *big.Int {
	return must(o.rpcOf(chain).BalanceAt(o.ctx, of, nil))
}

// payAndSpend returns a payment to the second user, and a remote call that needs it.
func (o *twins) payAndSpend() (pay, spend order) {
	pay, spend = o.draw(o.users[0], 0, o.users[1].Addr), o.draw(o.users[1], 0, counts)
	pay.gas, pay.value, spend.value = params.TxGas, ethers(2), new(big.Int).Add(o.balance(single, pay.to), wide(1.5*params.Ether))
	return pay, spend
}

func (o *twins) spendAtOnce() {
	pay, spend := o.payAndSpend()
	o.send(pay)
	o.subblock()
	o.send(spend)
}

func (o *twins) spendOverReorg() {
	pay, spend := o.payAndSpend()
	before := o.rollups[single].head.Number
	for _, tx := range []order{pay, spend} {
		o.send(tx)
		o.settle()
	}
	o.reorg(before)
	if o.rng.Intn(2) == 0 {
		o.restart()
	}
	o.block()
	_ = o.node.send(spend.signed(single)) // op-geth's mempool may have dropped it
}

// trade sends each after the block of the last, at whose time it would call nobody.
func (o *twins) trade() {
	for nonce := range uint64(3) {
		o.send(o.draw(o.users[0], nonce, trades))
		o.block()
	}
	same(o, "a call that reads its sender's balance", func(chain uint64) string {
		return fmt.Sprint(o.rpcOf(chain).CallContract(o.ctx, order{from: o.users[1], to: refuels, work: 7}.call(), nil))
	})
}

// cutOff has a wallet meet a node that has missed more than a transaction's lifetime. After a refusal it tries another.
func (o *twins) cutOff() {
	tx := o.draw(o.users[0], 0, counts)
	o.behind.Store(true)
	o.pool.Advance(o.slot - 130)
	err := o.node.send(tx.signed(chainA))
	o.behind.Store(false)
	o.pool.Advance(o.slot)
	if err != nil {
		require.ErrorContains(o.t, err, "use another one")
		require.NoError(o.t, o.node.send(tx.signed(chainA)))
	}
	require.NoError(o.t, o.node.send(tx.signed(single)))
	o.sent = append(o.sent, tx)
}

// slip mistypes a tip, and forgets the L1 fee.
func (o *twins) slip() {
	dear, all := o.draw(o.users[0], 0, counts), o.draw(o.users[1], 0, counts)
	dear.tip = wide(3000 * params.GWei)
	all.value = new(big.Int).Sub(o.balance(single, all.from.Addr), all.signed(single).Cost())
	o.send(dear)
	o.send(all)
}

// settle makes blocks until nothing more runs, and compares.
func (o *twins) settle() {
	o.story = append(o.story, "blocks")
	blocks := map[uint64]int{}
	for n := 1; n <= max(blocks[chainA], blocks[single])+2; n++ {
		for _, st := range o.block().Steps {
			blocks[uint64(st.Chain)] = n
		}
	}
	o.slower = blocks[chainA] - blocks[single]
	for _, tx := range o.sent {
		same(o, fmt.Sprintf("the receipt of nonce %d with the tip %d", tx.nonce, tx.tip), func(chain uint64) (out string) {
			if r := o.receipt(tx.signed(chain)); r != nil {
				out = fmt.Sprint(r.Status)
				for _, l := range r.Logs {
					out += fmt.Sprint(l.Address, l.Topics)
				}
			}
			return out
		})
	}
	for _, u := range slices.Concat(o.users, o.payees) {
		o.next(u)
		same(o, "whole ethers", func(chain uint64) uint64 { return new(big.Int).Div(o.balance(chain, u.Addr), ethers(1)).Uint64() })
	}
	same(o, "the count", func(chain uint64) []byte {
		return must(o.rpcOf(chain).CallContract(o.ctx, order{to: counts}.call(), nil))
	})
}
