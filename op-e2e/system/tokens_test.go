package system

import (
	"math/big"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/ethclient"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-chain-ops/foundry"
	"github.com/ethereum-optimism/optimism/op-core/predeploys"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

// tokenBridge runs on the predeploys of a real chain.
func tokenBridge(s *scenario) {
	t := s.t
	user, friend, token, one := s.user(1), s.fresh().Address, s.Genesis().TestTokenV2, common.Big1
	call := func(contract string, to common.Address, method string, args ...any) devnet.Tx {
		artifact, err := foundry.OpenArtifactsDir(artifacts(t)).ReadArtifact(contract+".sol", contract)
		require.NoError(t, err)
		data, err := artifact.ABI.Pack(method, args...)
		require.NoError(t, err)
		return devnet.Tx{Chain: chainA, Gas: 500_000, To: to, Data: data}
	}
	has := func(chain uint64, token, holder common.Address) int64 {
		balance, err := s.BalanceOf(s.ctx, chain, token, holder)
		require.NoError(t, err)
		return balance.Int64()
	}

	// Out by a call and by a message, and home both ways. Each step spends what the ones before have brought.
	s.executes(s.NewBundle().
		Tx(user, devnet.MintToken(chainA, 0, token, user.Address, big.NewInt(1000))).
		SyncTx(user, devnet.MoveToken(chainA, 0, token, user.Address, chainB, big.NewInt(300))).
		Tx(user, devnet.SendTokenV2(chainA, 0, token, user.Address, chainB, big.NewInt(200))).Relay(chainB).
		SyncTx(user, devnet.MoveToken(chainB, 0, token, friend, chainA, big.NewInt(400))).
		Tx(user, devnet.SendTokenV2(chainB, 0, token, friend, chainA, big.NewInt(70))).Relay(chainA))
	require.Equal(t, []int64{500, 470, 30}, []int64{has(chainA, token, user.Address), has(chainA, token, friend), has(chainB, token, user.Address)})

	onlyA, err := s.OpenMarketV2(s.ctx, user, map[uint64]devnet.Liquidity{chainA: {Base: ether(1), Quote: ether(1)}})
	require.NoError(t, err)
	desk, err := onlyA.OpenFlashDesk(s.ctx, user, friend, [2]uint64{chainA, chainB}, ether(1))
	require.NoError(t, err)
	s.executes(s.NewBundle().
		Tx(user, devnet.MintToken(chainA, 0, onlyA.Base, user.Address, one)).
		Tx(user, devnet.MintToken(chainA, 0, s.Genesis().TestToken, user.Address, one)).
		Tx(user, call("SyncRouterV2", intent.RouterV2, "makeProxy", bigInt(chainB), intent.TokenBridge)))

	mint := call("TokenBridge", intent.TokenBridge, "relayERC20", token, user.Address, user.Address, one)
	for name, c := range map[string]struct {
		tx   devnet.Tx
		want string
	}{
		"a stranger mints":             {mint, "Unauthorized()"},
		"by a remote call":             {devnet.Tx{Chain: chainA, To: intent.ProxyOfV2(chainB, intent.TokenBridge), Data: mint.Data}, "Unauthorized()"},
		"by acting as its proxy":       {call("SyncRouterV2", intent.RouterV2, "act", bigInt(chainB), intent.TokenBridge, common.Big0, mint.Data), "Unauthorized()"},
		"one more than the balance":    {devnet.MoveToken(chainA, 0, token, friend, chainB, big.NewInt(501)), "InsufficientBalance()"},
		"to nobody":                    {devnet.MoveToken(chainA, 0, token, common.Address{}, chainB, one), "ZeroAddress()"},
		"to the same chain":            {devnet.MoveToken(chainA, 0, token, friend, chainA, one), "SameChain()"},
		"a token with a fallback":      {devnet.SendTokenV2(chainA, 0, predeploys.WETHAddr, friend, chainB, one), "InvalidERC7802()"},
		"a token without code":         {devnet.SendTokenV2(chainA, 0, friend, friend, chainB, one), "InvalidERC7802()"},
		"a token of the legacy bridge": {devnet.SendTokenV2(chainA, 0, s.Genesis().TestToken, friend, chainB, one), "Unauthorized()"},
		"a token that B lacks":         {devnet.MoveToken(chainA, 0, onlyA.Base, friend, chainB, one), "InvalidERC7802()"},
		"a stranger trades":            {desk.Tx("trade", one, one), "Unauthorized()"},
		"a stranger poses as lender":   {desk.Tx("onFlashLoan", desk.Trader, token, one, one, []byte{}), "Unauthorized()"},
		"a stranger starts the loan":   {call("FlashLender", desk.Lender, "flashLoan", desk.Trader, onlyA.Quote, one, []byte{}), "Unauthorized()"},
	} {
		_, err := s.Read(s.ctx, user.Address, c.tx)
		data, _ := ethclient.RevertErrorData(err)
		require.Equal(t, crypto.Keccak256([]byte(c.want))[:4], data, "%s: %v", name, err)
	}

	forged := call("L2ToL2CrossDomainMessenger", predeploys.L2toL2CrossDomainMessengerAddr, "sendMessage", bigInt(chainB), intent.TokenBridge, mint.Data)
	require.Contains(t, s.refuses(s.NewBundle().Tx(user, forged).Relay(chainB)).Reason, "Unauthorized()")
	legacy := devnet.SendTokenV2(chainA, 0, s.Genesis().TestToken, friend, chainB, one)
	legacy.To = common.HexToAddress("0x4200000000000000000000000000000000000028") // SuperchainTokenBridge
	require.Contains(t, s.refuses(s.NewBundle().Tx(user, legacy)).Reason, "implementation not initialized")
	// Without its bracket a transfer reverts, and so burns nothing.
	require.Contains(t, s.refuses(s.NewBundle().Tx(user, devnet.MoveToken(chainA, 0, token, friend, chainB, one))).Reason, "revert")
}
