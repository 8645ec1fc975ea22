package command

import (
	"context"
	"encoding/json"
	"io"
	"math/big"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/stretchr/testify/require"
	"github.com/urfave/cli/v2"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"
	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/dev/alloc"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/dev/devtest"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/dev/dump"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/wait"
)

const (
	root = "../../.."
	week = 7 * 24 * 3600
)

var madeGenesis = sync.OnceValues(func() (*dump.Genesis, error) { return alloc.Make(root + "/build/contracts/forge-artifacts") })

// printed is what a command has written.
type printed struct {
	mu   sync.Mutex
	text strings.Builder
}

func (p *printed) Write(data []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.text.Write(data)
}

// take returns what is new.
func (p *printed) take() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	defer p.text.Reset()
	return p.text.String()
}

// skipping is a clock on which only pauses take time, and they end at once.
type skipping struct {
	clock.Clock
	slept atomic.Int64
}

var pauses = &skipping{Clock: clock.NewDeterministicClock(time.Unix(1, 0))}

func (s *skipping) SleepCtx(ctx context.Context, d time.Duration) error {
	s.slept.Add(int64(d))
	return ctx.Err()
}

func (s *skipping) total() time.Duration { return time.Duration(s.slept.Load()) }

func execute(ctx context.Context, out, failures io.Writer, args ...string) error {
	app := &cli.App{Writer: out, HideHelp: true, Reader: strings.NewReader(""), Commands: []*cli.Command{newOnClock(madeGenesis, failures, pauses)}}
	return app.RunContext(ctx, append([]string{"devnet", "dev"}, args...))
}

// running is the command in this process. a and b are its first and last chain.
type running struct {
	endpoints
	a, b, sequencer   *devtest.Client
	console, failures printed
	stop              context.CancelFunc // as a signal does
}

func start(t testing.TB, args ...string) *running {
	ctx, stop := context.WithCancel(t.Context())
	r, ended := &running{stop: stop}, make(chan error, 1)
	go func() { ended <- execute(ctx, &r.console, &r.failures, append(args, "--json", "--port=0")...) }()
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(r.failures.take())
		}
		require.NoError(t, <-ended)
	})
	wait.Until(t, func() bool { return len(ended) > 0 || json.Unmarshal([]byte(r.console.take()), &r.endpoints) == nil })
	require.NotEmpty(t, r.URL)
	r.a, r.b, r.sequencer = devtest.Dial(t, r.Chains[0].URL), devtest.Dial(t, r.Chains[len(r.Chains)-1].URL), devtest.Dial(t, r.URL)
	return r
}

func deploy(c *devtest.Client, others ...uint64) {
	for _, tx := range devtest.Setup(others...) {
		c.Write(tx)
	}
}

// deployed starts two chains that have the contracts of devtest.
func deployed(t testing.TB, args ...string) *running {
	r := start(t, args...)
	deploy(r.a, 902)
	deploy(r.b, 901)
	return r
}

func through(c devtest.Contract, to common.Address, data []byte) devtest.Tx {
	return devtest.Call(c.Address, devtest.Via(to, data))
}

var (
	countHere = devtest.Call(devtest.Counter.Address, nil)
	countOnB  = through(devtest.Forward, devtest.Counter.On(902), nil)
)

// messageTo sends one without data to a contract on chain 902.
func messageTo(c devtest.Contract) devtest.Tx {
	return devtest.Call(predeploys.L2toL2CrossDomainMessengerAddr, devtest.Encode("sendMessage(uint256,address,bytes)", 902, c.Address, 0x60, 0))
}

func word(n uint64) common.Hash { return common.BigToHash(new(big.Int).SetUint64(n)) }

func (r *running) sendBundle(onA, onB devtest.Tx) common.Hash {
	signed := func(c *devtest.Client, tx devtest.Tx) []byte {
		return devtest.Ask[hexutil.Bytes](c, "eth_signTransaction", tx.With("from", r.Accounts[5].Address).With("gas", 500_000))
	}
	args := client.BundleArgs{Items: []client.ItemArgs{
		client.Transaction(r.Chains[0].ID, signed(r.a, onA)), client.Transaction(r.Chains[len(r.Chains)-1].ID, signed(r.b, onB)),
	}}
	return devtest.Ask[client.SendResult](r.sequencer, "sharedseq_sendBundle", args).BundleHash
}

func (r *running) stateOf(bundle common.Hash) string {
	return string(devtest.Ask[client.BundleStatus](r.sequencer, "sharedseq_bundleStatus", bundle).State)
}
