package system

import (
	"math/big"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
)

// arbitrage: a token costs 1 on A and 2 on B. A bundle buys it on A, sells on B what has
// arrived there, and has the proceeds back on A, all in one slot. Whoever comes second
// with the same bundle would buy on A, but gets too little on B: nothing of it happens.
func arbitrage(s *scenario) {
	maker, first, second := s.user(0), s.user(1), s.user(8)
	m, err := s.OpenMarketV2(s.ctx, maker, map[uint64]devnet.Liquidity{
		chainA: {Base: ether(1000), Quote: ether(1000)},
		chainB: {Base: ether(1000), Quote: ether(2000)},
	})
	require.NoError(s.t, err)
	s.executes(s.NewBundle().
		Tx(maker, devnet.MintToken(chainA, 0, m.Quote, first.Address, ether(100))).
		Tx(maker, devnet.MintToken(chainA, 0, m.Quote, second.Address, ether(100))))
	trade := devnet.Arbitrage{
		Buy: chainA, Sell: chainB, Spend: ether(100), MinBought: ether(70), MinReceived: ether(150),
		Deadline: s.slotNow() + longest,
	}
	s.step("first", func(s *scenario) { trade.Trader = first; captured(s, m, trade) })
	s.step("second", func(s *scenario) { trade.Trader = second; tooLate(s, m, trade) })
}

func captured(s *scenario, m *devnet.Market, trade devnet.Arbitrage) {
	bought, received, err := m.Expect(s.ctx, trade)
	require.NoError(s.t, err)
	before := s.stateOf(m, trade.Trader.Address)

	txs := s.executes(m.Bundle(trade)) // in blocks of one timestamp
	var chains []uint64
	for _, tx := range txs {
		chains = append(chains, tx.Chain)
	}
	require.Equal(s.t, []uint64{chainA, chainA, chainB, chainB, chainB, chainA}, chains, "with the relays on B and on A")

	profit := new(big.Int).Sub(received, trade.Spend)
	require.Positive(s.t, profit.Cmp(ether(65)), "100 become more than 165")
	after := s.stateOf(m, trade.Trader.Address)
	require.Equal(s.t, plus(before[chainA].Quote, profit), after[chainA].Quote, "the profit is on A")
	require.Equal(s.t, before[chainB].Quote, after[chainB].Quote)
	for _, id := range s.Chains() {
		require.Equal(s.t, "0", after[id].Base, "nothing is left on the way on chain %d", id)
	}
	require.Equal(s.t, devnet.Liquidity{Base: sub(ether(1000), bought), Quote: ether(1100)}, after[chainA].Pool)
	require.Equal(s.t, devnet.Liquidity{Base: new(big.Int).Add(ether(1000), bought), Quote: sub(ether(2000), received)}, after[chainB].Pool)
	s.t.Logf("100 tokens became %s of 10^-18 each", received)

	// Messages that go there and back in one slot pass op-supernode's verification.
	s.awaitCrossSafe(txs[0].Timestamp)
	s.stayed(txs)
}

func tooLate(s *scenario, m *devnet.Market, trade devnet.Arbitrage) {
	_, received, err := m.Expect(s.ctx, trade)
	require.NoError(s.t, err)
	require.Negative(s.t, received.Cmp(trade.MinReceived), "the gap is mostly gone")
	before := s.stateOf(m, trade.Trader.Address)

	b := m.Bundle(trade)
	_, hashes, err := b.Sign(s.ctx)
	require.NoError(s.t, err)
	st := s.run(b)
	require.Equal(s.t, bundlepool.Failed, st.State)
	require.NotNil(s.t, st.Failure)
	require.EqualValues(s.t, devnet.ArbitrageSale, *st.Failure.Item, "buying and sending have gone through")
	require.EqualValues(s.t, chainB, *st.Failure.ChainID)
	require.Equal(s.t, hashes[devnet.ArbitrageSale], *st.Failure.TxHash)
	require.Contains(s.t, st.Failure.Reason, "reverted")
	require.Equal(s.t, "InsufficientOutput("+received.String()+", "+trade.MinReceived.String()+")", m.Reason(st.Failure.ReturnData))

	// Anything of it that is on its way somewhere gets time to show up.
	s.awaitSlots(3)
	require.Equal(s.t, before, s.stateOf(m, trade.Trader.Address), "nobody has paid or lost anything on any chain")

	// What is left of the gap is the second's for the asking, with the same nonces.
	trade.MinReceived = new(big.Int).Add(trade.Spend, common.Big1)
	s.executes(m.Bundle(trade))
	after := s.stateOf(m, trade.Trader.Address)
	require.Equal(s.t, plus(before[chainA].Quote, sub(received, trade.Spend)), after[chainA].Quote)
}

// chainState is all that an arbitrage could change on a chain. Numbers are decimal.
type chainState struct {
	Nonce, RelayerNonce uint64
	ETH, RelayerETH     string
	Base, Quote         string // the trader's
	BaseAllowance       string // of the pool
	QuoteAllowance      string
	Pool                devnet.Liquidity
	MessageNonce        common.Hash // of the messenger: counts the messages sent
}

func (s *scenario) stateOf(m *devnet.Market, trader common.Address) map[uint64]chainState {
	s.t.Helper()
	key, err := s.Keys().Relayer()
	require.NoError(s.t, err)
	relayer := crypto.PubkeyToAddress(key.PublicKey)
	number := func(v *big.Int, err error) string {
		s.t.Helper()
		require.NoError(s.t, err)
		return v.String()
	}
	out := map[uint64]chainState{}
	for _, id := range s.Chains() {
		c := chainState{
			ETH:        number(s.Balance(s.ctx, id, trader)),
			RelayerETH: number(s.Balance(s.ctx, id, relayer)),
			Base:       number(s.BalanceOf(s.ctx, id, m.Base, trader)),
			Quote:      number(s.BalanceOf(s.ctx, id, m.Quote, trader)),
		}
		c.Nonce, c.RelayerNonce = s.nonce(id, trader), s.nonce(id, relayer)
		c.BaseAllowance = s.word(id, m.Base, "allowance(address,address)", trader, m.Pool).Big().String()
		c.QuoteAllowance = s.word(id, m.Quote, "allowance(address,address)", trader, m.Pool).Big().String()
		c.Pool, err = m.Reserves(s.ctx, id)
		require.NoError(s.t, err)
		c.MessageNonce = s.word(id, predeploys.L2toL2CrossDomainMessengerAddr, "messageNonce()")
		out[id] = c
	}
	return out
}

// word is what a contract's view of some addresses returns.
func (s *scenario) word(chain uint64, contract common.Address, method string, args ...common.Address) common.Hash {
	s.t.Helper()
	data := selector(method)
	for _, arg := range args {
		data = append(data, common.LeftPadBytes(arg[:], 32)...)
	}
	out, err := s.engine(chain).CallContract(s.ctx, callMsg(contract, data), nil)
	require.NoError(s.t, err)
	return common.BytesToHash(out)
}

func selector(signature string) []byte { return crypto.Keccak256([]byte(signature))[:4] }

func sub(a, b *big.Int) *big.Int { return new(big.Int).Sub(a, b) }

// plus adds to a decimal number.
func plus(a string, b *big.Int) string {
	n, ok := new(big.Int).SetString(a, 10)
	if !ok {
		panic("not a number: " + a)
	}
	return n.Add(n, b).String()
}
