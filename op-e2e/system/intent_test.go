package system

import (
	"context"
	"encoding/json"
	"fmt"
	"math/big"
	"os"
	"path/filepath"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/node"
	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/commands"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
)

// signer is a new account that has enabled intents on A, and has ether and a deposit there.
type signer struct{ devnet.Account }

func (s *scenario) signer() signer {
	s.t.Helper()
	a := s.fresh()
	s.executes(s.NewBundle().
		Tx(s.user(0), devnet.Transfer(chainA, 0, a.Address, ether(3))).
		Tx(s.user(0), devnet.Enabling(chainA, a, a.Address, ether(10))))
	return signer{a}
}

// sign makes an intent without a simulation, so that it may fail. Its fee is enough whatever prices do meanwhile.
func (s *scenario) sign(u signer, calls ...intent.Call) *intent.Intent {
	s.t.Helper()
	in := &intent.Intent{
		User: u.Address, Payer: u.Address, Chains: []uint64{chainA, chainB}, Calls: calls, Gas: 1_500_000, Fee: big.NewInt(1e17),
		Nonce: s.fresh().Address.Big(), Deadline: s.slotNow() + longest,
	}
	require.NoError(s.t, in.Sign(u.Key))
	return in
}

// gift is an intent that gives a new account a token on each chain, and a wei on B.
type gift struct {
	*intent.Intent
	to   common.Address
	hash common.Hash
}

func (s *scenario) gift(u signer) gift {
	s.t.Helper()
	to, token := s.fresh().Address, s.Genesis().TestToken
	in := s.sign(u,
		devnet.MintToken(chainA, 0, token, to, common.Big1).Call(),
		devnet.MintToken(chainB, 0, token, to, common.Big1).Call(),
		devnet.Transfer(chainB, 0, to, common.Big1).Call())
	hash, err := client.IntentHash(in)
	require.NoError(s.t, err)
	return gift{in, to, hash}
}

// given checks how often a gift has happened, on both chains.
func (s *scenario) given(g gift, times int64) {
	s.t.Helper()
	for _, id := range []uint64{chainA, chainB} {
		tokens, err := s.TokenBalance(s.ctx, id, g.to)
		require.NoError(s.t, err)
		require.Equal(s.t, times, tokens.Int64(), "tokens on chain %d", id)
	}
	require.Equal(s.t, times, s.wei(chainB, g.to).Int64(), "wei")
}

func (s *scenario) sendIntent(in *intent.Intent) common.Hash {
	s.t.Helper()
	hash, err := s.SendIntent(s.ctx, in)
	require.NoError(s.t, err)
	return hash
}

// synchronousCalls: one intent reads B, trades there with a flash loan of A, and sends ether there.
// Its blocks become cross-safe.
func synchronousCalls(s *scenario) {
	u, friend, loan := s.signer(), s.fresh().Address, ether(50)
	m, err := s.OpenMarketV2(s.ctx, s.user(0), map[uint64]devnet.Liquidity{
		chainA: {Base: ether(1000), Quote: ether(1000)},
		chainB: {Base: ether(1000), Quote: ether(2000)},
	})
	require.NoError(s.t, err)
	desk, err := m.OpenFlashDesk(s.ctx, s.user(0), u.Address, [2]uint64{chainA, chainB}, ether(1000))
	require.NoError(s.t, err)
	_, proceeds, err := m.Expect(s.ctx, devnet.Arbitrage{Buy: chainA, Sell: chainB, Spend: loan})
	require.NoError(s.t, err)
	lenderFee := big.NewInt(45e15)
	profit := new(big.Int).Sub(proceeds, new(big.Int).Add(loan, lenderFee))
	expect := desk.Call(chainA, "expect", loan)
	out, code := s.cli("", "call", "--rpc", s.SharedSequencerURL(), "901", expect.To.Hex(), hexutil.Encode(expect.Data))
	require.Zero(s.t, code)
	require.Equal(s.t, common.BigToHash(profit).Hex()+"\n", out, "a view reads the other chain")

	s.t.Run("a loss leaves no trace", func(t *testing.T) { losingTrade(s.in(t), desk, u) })

	st := s.intentByHand(u, expect, desk.Trade(loan, profit), devnet.Transfer(chainB, 0, friend, ether(1)).Call())
	txs := s.whole(st)
	require.Len(s.t, txs, 2, "one transaction on each chain")
	holdings, err := desk.Holdings(s.ctx, u.Address)
	require.NoError(s.t, err)
	require.Equal(s.t, profit.String(), holdings["quote of the owner on 901"])
	require.Equal(s.t, new(big.Int).Add(ether(1000), lenderFee).String(), holdings["quote of the lender on 901"])
	require.Equal(s.t, new(big.Int).Sub(ether(2000), proceeds).String(), holdings["quote of the pool on 902"])
	require.Equal(s.t, ether(1), s.wei(chainB, friend))
	require.Equal(s.t, []string{
		"0 STATICCALL 902",                       // the quote
		"0 CALL 902", "0 CALL 902", "0 CALL 902", // the tokens, their approval and the sale
		"0 CALL 902", "1 CALL 901", // the proceeds
		"0 CALL 902", // the ether
	}, s.callTree(st))
	s.awaitCrossSafe(txs[0].Timestamp)
	require.Equal(s.t, txs, s.whole(st), "op-supernode has kept its blocks")
}

// losingTrade: the sale on B succeeds, and A then reverts.
func losingTrade(s *scenario, desk *devnet.FlashDesk, u signer) {
	before, err := desk.Holdings(s.ctx, u.Address)
	require.NoError(s.t, err)
	in := s.sign(u, desk.Trade(ether(900), common.Big0))
	file, err := json.Marshal(in)
	require.NoError(s.t, err)
	out, code := s.cli(string(file), "intent", "simulate", "--rpc", s.SharedSequencerURL())
	require.Equal(s.t, commands.ExitFailed, code)
	require.Contains(s.t, out, "chain 902: CALL TokenBridge relayERC20")
	require.Contains(s.t, out, "chain 901: reverted: FlashTrader: too little profit")

	st := s.awaitBundle(s.sendIntent(in))
	require.Equal(s.t, bundlepool.Failed, st.State)
	require.Equal(s.t, new(true), st.Final)
	require.Contains(s.t, st.Failure.Reason, "too little profit")
	s.awaitSlots(1)
	after, err := desk.Holdings(s.ctx, u.Address)
	require.NoError(s.t, err)
	require.Equal(s.t, before, after)
}

// intentByHand has the command line simulate, complete, sign and send calls.
func (s *scenario) intentByHand(u signer, calls ...intent.Call) *rpc.BundleStatus {
	s.t.Helper()
	key, url := filepath.Join(s.t.TempDir(), "key"), s.SharedSequencerURL()
	require.NoError(s.t, os.WriteFile(key, []byte(hexutil.Encode(crypto.FromECDSA(u.Key))), 0o600))
	file, err := json.Marshal(map[string]any{"user": u.Address, "calls": calls})
	require.NoError(s.t, err)
	out, code := s.cli(string(file), "intent", "simulate", "--rpc", url)
	require.Zero(s.t, code, out)
	s.t.Log(out)
	require.Contains(s.t, out, "chains [901 902]")
	require.Contains(s.t, out, "─ chain 902: STATICCALL ")

	signed, code := s.cli(string(file), "intent", "sign", "--max-fee", "0.1", "--rpc", url, "--sender-key-file", key)
	require.Zero(s.t, code)
	var sent client.SendResult
	require.Zero(s.t, s.cliJSON(&sent, signed, "intent", "send", "--rpc", url))
	st := s.awaitBundle(sent.BundleHash)
	out, code = s.cli("", "bundle", "status", "--rpc", url, sent.BundleHash.Hex())
	require.Zero(s.t, code, out)
	s.t.Log(out)
	require.Contains(s.t, out, "intent of "+u.Address.Hex())
	return st
}

// callTree checks that both carriers of an intent lead to its calls, and returns those between chains.
func (s *scenario) callTree(st *rpc.BundleStatus) (lines []string) {
	s.t.Helper()
	var e *client.Execution
	for _, carrier := range st.Items {
		s.until("a trace", func(ctx context.Context) (_ bool, err error) {
			e, err = s.sequencer().TraceTransaction(ctx, carrier.TxHash)
			return err == nil && e.Untraced == "", err // it may run out of time
		})
		require.Len(s.t, e.Transactions, 2)
		require.Len(s.t, e.Calls, 3)
	}
	out, code := s.cli("", "trace", "--rpc", s.SharedSequencerURL(), st.Items[1].TxHash.Hex())
	s.t.Log(out)
	require.Zero(s.t, code)
	require.Regexp(s.t, `calls between chains\n  ├─ chain 902: \w*CALL .* returns 0x`, out)
	var walk func(depth int, hops []client.Frame)
	walk = func(depth int, hops []client.Frame) {
		for _, h := range hops {
			lines = append(lines, fmt.Sprintf("%d %s %d", depth, h.Type, *h.ChainID))
			walk(depth+1, h.Calls)
		}
	}
	walk(0, e.Hops)
	return lines
}

// intentsToAny: every operator takes intents, which the others check when their leader has found the calls. One that
// fails ends for the set.
func intentsToAny(s *scenario, witnesses []*devnet.Operator) {
	u := s.signer()
	failing := s.sendIntent(s.sign(u, devnet.SendETH(chainB, 0, common.Address{}, chainA, ether(1)).Call()))
	for _, o := range s.Operators() {
		g := s.gift(u)
		_, err := o.RPC().SendIntent(s.ctx, g.Intent)
		require.NoError(s.t, err)
		require.Len(s.t, s.whole(s.awaitAt(o, g.hash)), 2)
		s.given(g, 1)
	}
	for _, o := range witnesses {
		s.failsFinally(o, failing)
	}
}

// setFailsafe: while it is on, intents wait.
func (s *scenario) setFailsafe(at config.Admin, on bool) error {
	s.t.Helper()
	c, err := gethrpc.DialOptions(s.ctx, fmt.Sprintf("http://%s:%d", at.ListenAddr, at.ListenPort), gethrpc.WithHTTPAuth(node.NewJWTAuth(at.JWT)))
	require.NoError(s.t, err)
	defer c.Close()
	return c.CallContext(s.ctx, nil, "admin_setFailsafeEnabled", on)
}

// heldIntents are an intent that waits and one that is cancelled, for a test that restarts their operator.
type heldIntents struct {
	admin              config.Admin
	pending, cancelled gift
	carriers           []devnet.Executed
}

// hold leaves the failsafe on.
func (h *heldIntents) hold(s *scenario) {
	u := s.signer()
	h.pending, h.cancelled = s.gift(u), s.gift(u)
	require.NoError(s.t, s.setFailsafe(h.admin, true))
	s.sendIntent(h.pending.Intent)
	s.sendIntent(h.cancelled.Intent)
	s.awaitSlots(1)
	signature, err := client.SignText(client.CancelText(h.cancelled.hash), u.Key)
	require.NoError(s.t, err)
	_, err = s.sequencer().CancelBundle(s.ctx, h.cancelled.hash, signature)
	require.NoError(s.t, err)
	require.Equal(s.t, bundlepool.Cancelled, s.awaitBundle(h.cancelled.hash).State)
	st, err := s.sequencer().BundleStatus(s.ctx, h.pending.hash)
	require.NoError(s.t, err)
	require.Equal(s.t, bundlepool.Pending, st.State)
}

// release has the one that waited executed.
func (h *heldIntents) release(s *scenario) {
	require.NoError(s.t, s.setFailsafe(h.admin, false))
	h.carriers = s.whole(s.awaitBundle(h.pending.hash))
}

// stay checks that both have kept their ends, also when they are sent again.
func (h *heldIntents) stay(s *scenario) {
	_, err := s.SendIntent(s.ctx, h.cancelled.Intent)
	require.Equal(s.t, client.CodeCancelled, client.ErrorCode(err), "%v", err)
	st := s.awaitBundle(h.cancelled.hash)
	require.Equal(s.t, bundlepool.Cancelled, st.State)
	require.Equal(s.t, new(true), st.Final)
	require.Equal(s.t, h.carriers, s.whole(s.awaitBundle(s.sendIntent(h.pending.Intent))))
	s.given(h.pending, 1)
	s.given(h.cancelled, 0)
}
