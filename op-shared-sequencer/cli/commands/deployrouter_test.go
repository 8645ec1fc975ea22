package commands

import (
	"encoding/json"
	"maps"
	"math/big"
	"net/http/httptest"
	"strings"
	"testing"

	opgenesis "github.com/ethereum-optimism/optimism/op-chain-ops/genesis"
	"github.com/ethereum-optimism/optimism/op-core/predeploys"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/ethclient"
	"github.com/ethereum/go-ethereum/params"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/syncrouter"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/testchain"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

// create2 does what the deployment proxy does: CREATE2 with the first word as salt, which has to succeed.
var create2 = common.FromHex("602036038060205f375f35905f5ff5601357fe5b")

// chainWith runs a chain that makes a block when it has a transaction, and returns its URL.
func chainWith(t *testing.T, alloc types.GenesisAlloc) (*ethclient.Client, string) {
	chain := testchain.New(t, maps.Clone(alloc))
	return chain.Client, chain.URL
}

func TestDeployRouter(t *testing.T) {
	secret := strings.Repeat("11", 32)
	key, err := crypto.HexToECDSA(secret)
	require.NoError(t, err)
	payer, pauper := write(t, secret), write(t, strings.Repeat("22", 32))
	alloc := types.GenesisAlloc{crypto.PubkeyToAddress(key.PublicKey): {Balance: big.NewInt(params.Ether)}}
	_, noProxy := chainWith(t, alloc)
	alloc[predeploys.DeterministicDeploymentProxyAddr] = types.Account{Code: create2, Balance: new(big.Int)}
	_, noInterop := chainWith(t, alloc)
	for _, a := range []common.Address{predeploys.CrossL2InboxAddr, predeploys.L2toL2CrossDomainMessengerAddr} {
		alloc[a] = types.Account{Nonce: 1, Balance: new(big.Int), Storage: map[common.Hash]common.Hash{opgenesis.ImplementationSlot: {31: 1}}}
	}
	chain, good := chainWith(t, alloc)
	withToken := maps.Clone(alloc)
	withToken[predeploys.L1BlockAddr] = types.Account{Code: common.FromHex("60015f5260205ff3"), Balance: new(big.Int)} // returns true
	_, customToken := chainWith(t, withToken)
	gone := httptest.NewServer(nil)
	gone.Close()

	r := run(t, "deploy-router", "--key-file", pauper, gone.URL+"/secret", noProxy, noInterop, customToken, good)
	require.Equal(t, ExitFailed, r.code, r.err)
	require.Regexp(t, "URL 1: it does not answer.*\n.*lacks the deterministic deployment proxy.*\n.*lacks the interop predeploy CrossL2Inbox.*\n.*has a custom gas token.*\n.*too little ether", r.out)
	require.NotContains(t, r.out, "secret")

	const artifacts = "../../../build/contracts/forge-artifacts"
	var done []deployment
	require.NoError(t, json.Unmarshal([]byte(run(t, "deploy-router", "--json", "--key-file", payer, "--artifact", artifacts+"/SyncRouterV2.sol/SyncRouterV2.json", good).ok(t)), &done))
	require.Equal(t, intent.RouterV2, done[0].Router)
	require.NotNil(t, done[0].Transaction)
	require.Len(t, done[0].Contracts, 1)
	require.Regexp(t, "has SyncRouterV2 at .* already\n.*has SyncIntents at .* now", run(t, "deploy-router", "--key-file", payer, "--artifact", artifacts, good).ok(t))
	require.Contains(t, run(t, "deploy-router", "--key-file", pauper, good).ok(t), "already")

	// A devnet's genesis gets the same accounts.
	code, err := routerCode("")
	require.NoError(t, err)
	require.NoError(t, code.Install(params.AllDevChainProtocolChanges.ChainID, alloc))
	for _, a := range []common.Address{predeploys.DeterministicDeploymentProxyAddr, intent.RouterV2, crypto.CreateAddress(intent.RouterV2, 1), intent.Entry, intent.Account, syncrouter.WrapperFactory} {
		deployed, err := chain.CodeAt(t.Context(), a, nil)
		require.NoError(t, err)
		require.NotEmpty(t, deployed)
		require.Equal(t, deployed, alloc[a].Code)
		nonce, err := chain.NonceAt(t.Context(), a, nil)
		require.NoError(t, err)
		require.Equal(t, nonce, alloc[a].Nonce)
	}
	require.NotContains(t, alloc, client.SyncRouter)
	first, err := chain.CodeAt(t.Context(), client.SyncRouter, nil)
	require.NoError(t, err)
	require.Empty(t, first, "the first router comes only from its own file")
	require.Regexp(t, "^ok .*has SyncRouter at .* now", run(t, "deploy-router", "--key-file", payer, "--artifact", artifacts+"/SyncRouter.sol/SyncRouter.json", good).ok(t))
	require.ErrorContains(t, code.Install(common.Big1, withToken), "deploying SyncRouterV2: ", "the contract itself refuses")

	other := crypto.CreateAddress2(predeploys.DeterministicDeploymentProxyAddr, common.Hash{}, crypto.Keccak256([]byte{0}))
	run(t, "deploy-router", "--key-file", payer, "--artifact", write(t, `{"bytecode": {"object": "0x00"}}`), good).fails(t, ExitUsage, "creates a contract at "+other.Hex())
	run(t, "deploy-router", "--key-file", payer, "--artifact", write(t, "{}"), good).fails(t, ExitUsage, "expected a forge artifact")
	run(t, "deploy-router", "--key-file", payer).fails(t, ExitUsage, "no chains")
	run(t, "deploy-router", "--key-file", payer, "901").fails(t, ExitUsage, "URL 1: expected http")
	run(t, "deploy-router", good, "--key-file", payer).fails(t, ExitUsage, "all flags first")
	run(t, "deploy-router", good).fails(t, ExitUsage, "--key-file: missing")
}
