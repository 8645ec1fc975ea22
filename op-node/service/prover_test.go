package service

import (
	"context"
	"crypto/ecdsa"
	"encoding/json"
	"fmt"
	"math/big"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/accounts/abi"
	"github.com/ethereum/go-ethereum/accounts/abi/bind"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/params"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/stake"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/keys"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/remotekey/signertest"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/testchain"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/wait"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

var provenSet = common.Hash{7}

// bondsL1 is an L1 with an open registry.
type bondsL1 struct {
	t *testing.T
	*testchain.Chain
	url      string
	away     atomic.Bool
	refused  atomic.Int64 // requests while it was away
	owner    *bind.TransactOpts
	address  common.Address
	registry *bind.BoundContract
	payer    *ecdsa.PrivateKey
}

func numberedKey(n byte) *ecdsa.PrivateKey { return crypto.ToECDSAUnsafe(common.Hash{1, n}.Bytes()) }

func keyAddress(key *ecdsa.PrivateKey) common.Address { return crypto.PubkeyToAddress(key.PublicKey) }

func newBondsL1(t *testing.T) *bondsL1 {
	l := &bondsL1{t: t, payer: numberedKey(101)}
	var err error
	l.owner, err = bind.NewKeyedTransactorWithChainID(numberedKey(100), params.AllDevChainProtocolChanges.ChainID)
	require.NoError(t, err)
	rich := types.Account{Balance: new(big.Int).Lsh(big.NewInt(params.Ether), 10)}
	l.Chain = testchain.New(t, types.GenesisAlloc{l.owner.From: rich, keyAddress(l.payer): rich})
	target, err := url.Parse(l.URL)
	require.NoError(t, err)
	proxy := httputil.NewSingleHostReverseProxy(target)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if l.away.Load() {
			l.refused.Add(1)
			http.Error(w, "away", http.StatusBadGateway)
			return
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	l.url = server.URL

	verifier, _ := l.deploy("CertificateVerifier", provenSet, uint64(0), common.Hash{1})
	l.address, l.registry = l.deploy("OperatorRegistry", l.owner.From, verifier, struct {
		BondPerPower                                     *big.Int
		MaxPower, UnbondingDelay, ExitTimeout, PayPeriod uint32
	}{big.NewInt(params.Ether), 10, 1000, 2000, 1000})
	l.mined(l.registry.Transact(l.owner, "open"))
	return l
}

func (l *bondsL1) deploy(name string, args ...any) (common.Address, *bind.BoundContract) {
	data, err := os.ReadFile(fmt.Sprintf("../../build/contracts/forge-artifacts/%s.sol/%[1]s.json", name))
	require.NoError(l.t, err, "run `make contracts`")
	var artifact struct {
		ABI      abi.ABI
		Bytecode struct{ Object hexutil.Bytes }
	}
	require.NoError(l.t, json.Unmarshal(data, &artifact))
	address, tx, contract, err := bind.DeployContract(l.owner, artifact.ABI, artifact.Bytecode.Object, l.Client, args...)
	l.mined(tx, err)
	return address, contract
}

func (l *bondsL1) mined(tx *types.Transaction, err error) {
	require.NoError(l.t, err)
	l.until(func() bool { // the index of transactions is written in the background
		receipt, err := l.Client.TransactionReceipt(l.t.Context(), tx.Hash())
		return err == nil && receipt.Status == types.ReceiptStatusSuccessful
	})
}

func (l *bondsL1) until(cond func() bool) {
	l.t.Helper()
	wait.Until(l.t, cond)
}

func (l *bondsL1) view(method string, args ...any) (out []any) {
	require.NoError(l.t, l.registry.Call(nil, &out, method, args...))
	return out
}

func (l *bondsL1) join(key *ecdsa.PrivateKey) {
	opts := *l.owner
	opts.Value = big.NewInt(20 * params.GWei)
	opts.Value.Mul(opts.Value, big.NewInt(params.GWei))
	consent := signDigest(l.t, l.view("consentDigest", opts.From)[0].([32]byte), key)
	l.mined(l.registry.Transact(&opts, "join", keyAddress(key), common.Hash{1}, "name", fmt.Sprintf("%040d@host:1", 0), consent))
}

func (l *bondsL1) slashed(key *ecdsa.PrivateKey) bool {
	return l.view("payee", keyAddress(key))[0] == common.Address{}
}

// sent returns how many transactions the prover has sent, pending ones included.
func (l *bondsL1) sent() uint64 {
	n, err := l.Client.PendingNonceAt(l.t.Context(), keyAddress(l.payer))
	require.NoError(l.t, err)
	return n
}

func signDigest(t *testing.T, digest common.Hash, key *ecdsa.PrivateKey) []byte {
	signature, err := crypto.Sign(digest[:], key)
	require.NoError(t, err)
	signature[64] += 27
	return signature
}

func equivocation(t *testing.T, key *ecdsa.PrivateKey, height uint64) operators.Proven {
	e := operators.Evidence{Height: height, View: common.Hash{3}, Hashes: [2]common.Hash{{1}, {2}}}
	for i, hash := range e.Hashes {
		e.Signatures[i] = operators.Signature(signDigest(t, operators.SubblockDigest(provenSet, height, e.View, hash), key))
	}
	return operators.Proven{Leader: keyAddress(key), Evidence: e}
}

// hurried is a clock on which a second passes in a few milliseconds.
type hurried struct {
	clock.Clock
	now time.Time
}

func (h *hurried) Now() time.Time { return h.now }

func (h *hurried) SleepCtx(ctx context.Context, d time.Duration) error {
	h.now = h.now.Add(d)
	return clock.SystemClock.SleepCtx(ctx, d/200)
}

func TestProver(t *testing.T) {
	t.Parallel()
	l := newBondsL1(t)
	cheat, unbonded, self := numberedKey(1), numberedKey(2), numberedKey(3)
	l.join(cheat)
	l.join(self)
	found := proofs([]operators.Proven{equivocation(t, unbonded, 4), equivocation(t, self, 5), equivocation(t, cheat, 6), equivocation(t, cheat, 7)}, keyAddress(self))
	remote, err := signertest.OpSigner(t, l.payer).Reference.Key()
	require.NoError(t, err)
	start := func() (stop func()) {
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() {
			newProver(fixedURL(l.url), remote, testflags.Log(t), func() (common.Address, []stake.Proof) { return l.address, found }).run(ctx, &hurried{})
		})
		stop = func() { cancel(); running.Wait() }
		t.Cleanup(stop)
		return stop
	}
	before, err := l.Client.BalanceAt(t.Context(), keyAddress(l.payer), nil)
	require.NoError(t, err)

	// It outlasts an L1 that is away, and is restarted while its transaction is pending.
	l.Hold(true)
	l.away.Store(true)
	stop := start()
	l.until(func() bool { return l.refused.Load() > 2 })
	joined := l.Sent()
	l.away.Store(false)
	l.until(func() bool { return l.Sent() > joined })
	stop()
	once := l.Sent()
	stop = start()
	l.until(func() bool { return l.Sent() > once })
	l.Hold(false)
	require.NoError(t, l.Advance(time.Second))
	require.True(t, l.slashed(cheat))
	stop()
	after, err := l.Client.BalanceAt(t.Context(), keyAddress(l.payer), nil)
	require.NoError(t, err)
	require.Positive(t, after.Cmp(before), "the prover is paid")

	p := newProver(fixedURL(l.url), keys.Local(l.payer), testflags.Log(t), nil)
	require.NoError(t, p.submit(t.Context(), l.address, found))
	require.Equal(t, uint64(1), l.sent(), "nothing is sent for those without a bond, or for its own operator")

	// What proves nothing fails in the simulation.
	forged := equivocation(t, self, 8)
	forged.Height++
	require.ErrorContains(t, p.submit(t.Context(), l.address, proofs([]operators.Proven{forged}, common.Address{})), "simulation")

	// A bond that comes later is slashed too. A transaction that reverts is not repeated.
	l.join(unbonded)
	sends := 0
	p.Send = func(context.Context, common.Address, []byte, uint64) (*types.Receipt, error) {
		sends++
		return &types.Receipt{Status: types.ReceiptStatusFailed}, nil
	}
	require.NoError(t, p.submit(t.Context(), l.address, found))
	require.ErrorContains(t, p.submit(t.Context(), l.address, found), "reverted")
	require.Equal(t, 1, sends)
}

// The registry takes the evidence against each common signer of two certificates.
func TestConflictsAreSlashed(t *testing.T) {
	t.Parallel()
	l := newBondsL1(t)
	certificate := func(s client.Statement, signers ...byte) *client.Certificate {
		c := &client.Certificate{Statement: s, Signatures: []hexutil.Bytes{{1, 2}}}
		for _, n := range signers {
			c.Signatures = append(c.Signatures, signDigest(t, s.Digest(), numberedKey(n)))
		}
		return c
	}
	one := certificate(client.Statement{Set: provenSet, Height: 9}, 1, 2, 3)
	require.Empty(t, client.Conflicts(one, certificate(one.Statement, 2, 3, 4)))
	require.Empty(t, client.Conflicts(one, certificate(client.Statement{Set: provenSet, Height: 10}, 2, 3, 4)))
	require.Empty(t, client.Conflicts(one, certificate(client.Statement{Height: 9}, 2, 3, 4)))
	l.join(numberedKey(2))
	l.join(numberedKey(3))
	for _, other := range []client.Statement{{Set: provenSet, Height: 9, Subblock: common.Hash{1}}, {Set: provenSet, Height: 9, Extension: common.Hash{1}}} {
		found := client.Conflicts(one, certificate(other, 2, 3, 3, 4))
		require.Len(t, found, 2)
		for i, e := range found {
			require.Equal(t, keyAddress(numberedKey(byte(2+i))), e.Signer)
			_, err := l.Client.CallContract(t.Context(), ethereum.CallMsg{From: l.owner.From, To: &l.address, Data: e.SlashCall()}, nil)
			require.NoError(t, err)
		}
	}
}
