package system

import (
	"crypto/ecdsa"
	"fmt"
	"math/big"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/lmittmann/w3"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
)

// solo is an operator with the settings of init. It has kept the unpatched client of chain A, and chain B has our op-geth.
type solo struct{ *machine }

func newSolo(t *testing.T, initFlags string) solo {
	s := newStack(t, unpatched(t, new(devnet.Config)), func(*genesis.Config) {}, "op-geth")
	o := solo{s.first}
	o.chains = []uint64{chainA, chainB}
	o.startClients(chainA)
	o.run(fmt.Sprintf("op-geth --datadir=%s --state.scheme=hash --cache=32 init chains/%s", o.client(chainB), genesis.L2File(chainB)), nil)
	o.startGeth("op-geth", chainB)
	line := fmt.Sprintf("op-shared-sequencer init --dir op --from chains --l1 %s --l1-beacon %s --l1-block-time %d --engine-public 901=ws://127.0.0.1:%d "+
		"--listen node-rpc=%d --listen rpc=%d --listen metrics=%d --listen batcher=%d",
		s.l1.HTTP(), s.l1.Beacon(), pace.Seconds(2), o.port(o.client(chainA)), o.port(o.name), o.port(o.name, "shared"), o.port("metrics"), o.port("batcher"))
	for _, id := range o.chains {
		line += fmt.Sprintf(" --engine %d=%s --engine-jwt-secret %[1]d=jwt.hex", id, o.engineURL(id))
	}
	o.run(line+" "+initFlags, nil)
	o.write("node.sh", `set -a; . op/op-node.env; exec op-node --shared-sequencer.rpc.stop-delay=0s "$@"`)
	return o
}

// runNode replaces op-node. Flags turn the shared sequencer off.
func (o solo) runNode(flags string) {
	o.start(o.name, "bash node.sh "+flags)
	if flags == "" {
		o.awaitAnswer(o.sharedURL(), "sharedseq_status")
	}
	for _, id := range o.chains {
		o.awaitAnswer(o.chainURL(id), "optimism_syncStatus")
	}
}

// crash ends op-node without warning, and starts it as its supervisor would.
func (o solo) crash() {
	o.kill(o.name)
	o.runNode("")
}

func (o solo) admin(chain uint64, call string) {
	o.run(fmt.Sprintf("op-shared-sequencer admin --dir op %d %s", chain, call), nil)
}

// user has ether from the genesis on.
func (o solo) user(i int) *ecdsa.PrivateKey { return must.Get(o.keys.User(i)) }

func (o solo) head(chain uint64) *types.Header {
	return must.Get(o.dial(o.clientURL(chain)).HeaderByNumber(o.ctx, nil))
}

// goesOn waits until a chain has a block that is some seconds newer than now.
func (o solo) goesOn(chain uint64) {
	o.t.Helper()
	later, on := uint64(time.Now().Unix())+pace.Seconds(4), o.dial(o.clientURL(chain))
	o.until(fmt.Sprint("new blocks of chain ", chain), func() (bool, error) {
		head, err := on.HeaderByNumber(o.ctx, nil)
		return err == nil && head.Time >= later, err
	})
}

// standsStill shows that a chain gets no block while the other one does, and that status has the reason.
func (o solo) standsStill(chain uint64, at common.Hash, reason string) {
	o.t.Helper()
	o.until("status to say: "+reason, func() (bool, error) {
		out, err := o.try("op-shared-sequencer status --dir op", nil)
		return err != nil && strings.Contains(strings.Join(strings.Fields(out), " "), reason), nil
	})
	o.goesOn(chainA + chainB - chain)
	require.Equal(o.t, at, o.head(chain).Hash())
}

func (o solo) status() (status client.Status) {
	require.NoError(o.t, o.call(o.sharedURL(), &status, "sharedseq_status"))
	return status
}

// TestSwitchesOutlastRestarts switches by RPC, and then ends op-node in both ways.
//
// Stage: all
func TestSwitchesOutlastRestarts(t *testing.T) {
	const switchedOff = "sequencing is switched off"
	o := newSolo(t, "")
	o.runNode("")
	o.goesOn(chainB)
	o.admin(chainA, "miner_setGasPrice "+hexutil.EncodeBig(w3.I("3 gwei")))
	o.admin(chainB, "admin_stopSequencer")
	o.run("op-shared-sequencer failsafe on --dir op", nil)
	last := o.head(chainB).Hash()

	o.say("a crash switches nothing back")
	o.crash()
	require.True(t, o.status().Failsafe)
	o.standsStill(chainB, last, switchedOff)
	on := o.dial(o.clientURL(chainA))
	transfer := func(tip string) *types.DynamicFeeTx {
		return &types.DynamicFeeTx{To: new(common.Address), Gas: 21_000, GasTipCap: w3.I(tip), GasFeeCap: w3.I("10 gwei")}
	}
	cheap := types.MustSignNewTx(o.user(1), types.LatestSignerForChainID(bigInt(chainA)), transfer("2 gwei"))
	require.NoError(t, on.SendTransaction(o.ctx, cheap))
	o.mine(on, o.user(2), transfer("3 gwei"))
	o.goesOn(chainA)
	require.Zero(t, must.Get(on.NonceAt(o.ctx, crypto.PubkeyToAddress(o.user(1).PublicKey), nil)), "it pays less than the minimum tip")

	o.say("nor does upstream's sequencer resume the chain")
	o.runNode("--shared-sequencer.enabled=false --vn.all.sequencer.enabled")
	o.goesOn(chainA)
	require.Equal(t, last, o.head(chainB).Hash())

	o.say("what is switched back stays so, though a clean end stops every driver")
	o.runNode("")
	o.standsStill(chainB, last, switchedOff)
	o.admin(chainB, "admin_startSequencer")
	o.run("op-shared-sequencer failsafe off --dir op", nil)
	o.runNode("")
	o.goesOn(chainA)
	o.goesOn(chainB)
	require.False(t, o.status().Failsafe)
}

// TestOnlyNamedBatchersThrottle has a proxy stand for other machines.
//
// Stage: all
func TestOnlyNamedBatchersThrottle(t *testing.T) {
	o := newSolo(t, "--batcher-allow 902=127.0.0.1")
	o.runNode("")
	proxy := httptest.NewServer(httputil.NewSingleHostReverseProxy(must.Get(url.Parse(localURL(o.port("batcher"))))))
	defer proxy.Close()
	throttle := func(port string, chain uint64, limit hexutil.Uint64) error {
		return o.call(fmt.Sprint(port, "/", chain), nil, "miner_setMaxDASize", limit, limit)
	}
	o.goesOn(chainA)
	var refusal gethrpc.HTTPError
	require.ErrorAs(t, throttle(proxy.URL, chainA, 1), &refusal)
	require.Equal(t, 403, refusal.StatusCode)
	require.Contains(t, string(refusal.Body), "--batcher-allow")
	require.NoError(t, throttle(proxy.URL, chainB, 0))
	require.NoError(t, throttle(localURL(o.port("batcher")), chainA, 0))
	sent := o.transact(o.dial(o.clientURL(chainA)), o.user(1), common.Address{1}, big.NewInt(1), nil)

	o.say("a batcher that is not named goes on posting")
	o.start(batcherOf(chainA), fmt.Sprintf("op-batcher %s --l2-eth-rpc=%s/901 --rollup-rpc=%[2]s/901 --rpc.addr=127.0.0.1 --rpc.port=0 --max-channel-duration=1 "+
		"--sub-safety-margin=4 --poll-interval=1s", o.senderFlags(must.Get(o.keys.Batcher(chainA))), proxy.URL))
	o.until("its refusal", func() (bool, error) {
		_, err := o.try("grep -q 'may not throttle' logs/"+batcherOf(chainA), nil)
		return true, err
	})
	o.isPosted(chainA, max(sent.BlockNumber.Uint64(), o.head(chainA).Number.Uint64()+1))
}
