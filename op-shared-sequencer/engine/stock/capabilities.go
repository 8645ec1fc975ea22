package stock

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/rpc"

	"github.com/ethereum-optimism/optimism/op-node/rollup"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/jsonrpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
)

// Capability is something that an Engine uses of its client.
type Capability string

const (
	Versions     Capability = "engine-api"    // its versions for the next block
	Upgrades     Capability = "upgrades"      // and for the blocks after the next upgrades
	Receipts     Capability = "receipts"      // at the Engine API
	Public       Capability = "public-rpc"    // it is the same client's
	Batches      Capability = "batches"       // of maxBatch calls
	State        Capability = "state"         // at the hash of a block
	Pool         Capability = "pool"          // its content
	News         Capability = "pool-news"     // it tells of new transactions
	Conditions   Capability = "conditions"    // it accepts no transaction whose condition it keeps to itself
	StorageRoots Capability = "storage-roots" // of the head
	Traces       Capability = "traces"        // of calls, which name the keys that they read
	Rules        Capability = "rules"         // of execution, as op-node has them

	DataLimits Capability = "data-limits" // op-batcher's
	Pending    Capability = "pending"     // the tag, between blocks
)

// Limits are what no client can do with blocks that are made here.
var Limits = []Lack{
	{DataLimits, "limits that are set at the client's miner (miner_setMaxDASize, op-geth's --miner.gasprice) do not hold: expected op-node with --rpc.enable-admin, " +
		"its /sequencer/<chain ID> in op-batcher's --throttle.additional-endpoints, and the least tip sent to op-node (op-shared-sequencer admin <chain ID> miner_setGasPrice); " +
		"this is said of every unpatched client, also if you have set these", false},
	{Pending, "the tag pending does not show transactions before their block: expected --shared-sequencer.subblocks.addr, and a client that reads this stream (op-reth: --flashblocks-url)", false},
}

// maxBatch is how many calls are sent at once: whole groups of two or three.
const maxBatch = 480

// examTime bounds each question of an examination, if Options.CallTimeout does not.
const examTime = 20 * time.Second

// Report says what can be done with a client.
type Report struct {
	Client string   // its name and version, as it gives them
	Works  []string // in the words of a user
	Lacks  []Lack
	// Unchecked is what the client's answers have left open, each with the way to check it.
	Unchecked []string
}

// Lack is something that a client cannot do.
type Lack struct {
	Capability Capability
	Text       string // what does not work, why, and what to do about it
	Needed     bool   // check-config refuses the client, and but for Conditions so does Dial
}

// Err has all that is missing and needed.
func (r *Report) Err() error {
	var errs []error
	for _, l := range r.Lacks {
		if l.Needed {
			errs = append(errs, errors.New(l.Text))
		}
	}
	return errors.Join(errs...)
}

// fatal is Err without Conditions. Those stop only that chain, and only while the client takes them: op-node keeps asking it.
func (r *Report) fatal() error {
	rest := Report{Lacks: slices.DeleteFunc(slices.Clone(r.Lacks), func(l Lack) bool { return l.Capability == Conditions })}
	return rest.Err()
}

// Examine tries all that an Engine would use of a client. It changes nothing there. The error is about the Engine API;
// what else is wrong is in the report.
func Examine(ctx context.Context, cfg Config) (*Report, error) {
	cfg.Standard = true
	dctx, cancel := context.WithTimeout(ctx, cmp.Or(cfg.CallTimeout, examTime))
	defer cancel()
	auth, err := engine.Dial(dctx, cfg.Log, cfg.Rollup, cfg.Auth, cfg.JWT, cfg.Options)
	if err != nil {
		return nil, err
	}
	defer auth.Close()
	x := examine(ctx, auth, cfg)
	if x.Err() == nil {
		x.probeRules(ctx)
	}
	if x.public != nil {
		x.public.Close()
	}
	return &x.Report, nil
}

// connect returns a connection to the public RPC of a client that has all that is needed. It waits for the client as
// engine.Dial does.
func (e *Engine) connect(ctx context.Context, cfg Config) (jsonrpc.Client, error) {
	refused := false
	for attempt := 1; ; attempt++ {
		x := examine(ctx, e.Client, cfg)
		err := x.fatal()
		if err == nil {
			for _, l := range x.Lacks {
				e.log.Warn("The execution client cannot do everything", "client", x.Client, "missing", l.Text)
			}
			return x.public, nil
		}
		if x.public != nil {
			x.public.Close()
		}
		if ctx.Err() != nil || refused && !x.silent {
			return nil, err
		}
		if refused = !x.silent; refused {
			continue // its head may have been replaced between two questions
		}
		if cfg.Waiting != nil {
			cfg.Waiting(err)
		}
		if attempt == 1 || attempt%10 == 0 {
			e.log.Warn("Waiting for the execution client", "attempts", attempt, "err", err)
		}
		sleep(ctx, cmp.Or(cfg.RetryDelay, askAgain))
	}
}

// examination asks a client one question after the other.
type examination struct {
	Report
	cfg    Config
	auth   *engine.Client
	public jsonrpc.Client // nil: there is no connection
	head   engine.BlockInfo
	has    []string // methods of the Engine API; nil: it does not say
	silent bool     // something needed got no answer: it may get one later
}

func examine(ctx context.Context, auth *engine.Client, cfg Config) *examination {
	x := &examination{cfg: cfg, auth: auth}
	for _, q := range []struct {
		about  Capability
		needed bool
		ask    func(context.Context) error
		works  string // what users have of it
		lacks  string // what they do not have without it
	}{
		{Versions, true, x.versions, "", "op-node cannot make this chain's blocks with it"},
		{Upgrades, false, x.upgrades, "", "the chain may stop at its next upgrade"},
		{Receipts, true, x.receipts, "", "op-node cannot check messages"},
		{Public, true, x.sameClient, "", "op-node cannot use its public RPC (--shared-sequencer.engines.public)"},
		{Batches, true, x.batches, "", "op-node cannot read its state fast enough"},
		{State, true, x.state, "blocks, bundles, messages", "op-node cannot read its state"},
		{Pool, true, x.pool, "its transaction pool", "op-node cannot read its transaction pool"},
		{Conditions, true, x.conditions, "", "op-node would include transactions whose conditions have failed"},
		{News, false, x.news, "new transactions at once", "new transactions come half a second later or more"},
		{StorageRoots, false, x.storageRoots, "conditions on storage roots", "bundles with conditions on storage roots fail"},
		{Traces, false, x.traces, "", "a deposit or an encrypted bundle that is made to read slowly can delay slots by seconds, and a gateway's calls are slower"},
	} {
		qctx, cancel := context.WithTimeout(ctx, cmp.Or(cfg.CallTimeout, examTime))
		err := q.ask(qctx)
		cancel()
		if err == nil {
			if q.works != "" {
				x.Works = append(x.Works, q.works)
			}
			continue
		}
		x.Lacks = append(x.Lacks, Lack{q.about, q.lacks + ": " + explain(err), q.needed})
		x.silent = x.silent || q.needed && !answered(err)
		if q.about == Public || x.silent {
			break // the rest would fail for the same reason
		}
	}
	if x.Works != nil { // it answers
		ctx, cancel := context.WithTimeout(ctx, cmp.Or(cfg.CallTimeout, examTime))
		defer cancel()
		x.Client = nameOf(ctx, auth, x.public)
	}
	return x
}

// nameOf is the client's name and version.
func nameOf(ctx context.Context, auth *engine.Client, public jsonrpc.Client) string {
	var name string
	if public.CallContext(ctx, &name, "web3_clientVersion") == nil && name != "" {
		return name
	}
	if v, ok := auth.Version(ctx); ok {
		return v.Name + "/" + v.Version + "-" + v.Commit
	}
	return "a client that does not give its name"
}

// methodsAt are the methods of the Engine API that blocks of a time need.
func methodsAt(r *rollup.Config, time uint64) []string {
	return []string{
		string(r.ForkchoiceUpdatedVersion(nil)), string(r.ForkchoiceUpdatedVersion(&eth.PayloadAttributes{Timestamp: eth.Uint64Quantity(time)})),
		string(r.NewPayloadVersion(time)), string(r.GetPayloadVersion(time)),
	}
}

// missing says which of the methods for a time the client lacks.
func (x *examination) missing(time uint64) error {
	for _, m := range methodsAt(x.cfg.Rollup, time) {
		if !slices.Contains(x.has, m) {
			return fmt.Errorf("its Engine API has no %s: expected a newer version of the client", m)
		}
	}
	return nil
}

func (x *examination) versions(ctx context.Context) (err error) {
	if x.head, err = x.auth.Head(ctx); err != nil {
		return err
	}
	next := x.head.Time + x.cfg.Rollup.BlockTime
	err = x.auth.Call(ctx, &x.has, "engine_exchangeCapabilities", methodsAt(x.cfg.Rollup, next))
	if unknownMethod(err) {
		return nil // upgrades says so
	}
	if err != nil {
		return err
	}
	return x.missing(next)
}

func (x *examination) upgrades(context.Context) error {
	if x.has == nil {
		return errors.New("the client does not say which versions of the Engine API it has (engine_exchangeCapabilities)")
	}
	r := x.cfg.Rollup
	for _, at := range []*uint64{r.IsthmusTime, r.JovianTime, r.KarstTime, r.LagoonTime} {
		if at == nil || *at <= x.head.Time {
			continue
		}
		if err := x.missing(*at); err != nil {
			return fmt.Errorf("%w before %s", err, time.Unix(int64(*at), 0).UTC().Format(time.RFC3339))
		}
	}
	return nil
}

func (x *examination) receipts(ctx context.Context) error {
	_, err := x.auth.Receipts(ctx, x.head.Hash)
	if errors.Is(err, engine.ErrNotFound) && x.head.Number == 0 {
		return nil // clients differ about a genesis without transactions
	}
	return err
}

// sameClient connects to the public RPC.
func (x *examination) sameClient(ctx context.Context) (err error) {
	if x.public, err = jsonrpc.Dial(ctx, x.cfg.Public, jsonrpc.Options{}); err != nil {
		return err
	}
	var chain hexutil.Big
	if err := x.public.CallContext(ctx, &chain, "eth_chainId"); err != nil {
		return err
	}
	if want := x.cfg.Rollup.L2ChainID; chain.ToInt().Cmp(want) != 0 {
		return fmt.Errorf("it serves chain %s, expected %s", chain.ToInt(), want)
	}
	const expected = "expected both to be of the same client"
	var known, head *struct {
		Hash common.Hash `json:"hash"`
	}
	if err := x.public.CallContext(ctx, &known, "eth_getBlockByHash", x.head.Hash, false); err != nil {
		return failed("eth_getBlockByHash", err)
	}
	if known == nil {
		return fmt.Errorf("it does not know block %s, the head at the Engine API: %s", x.head.ID(), expected)
	}
	if err := x.public.CallContext(ctx, &head, "eth_getBlockByNumber", "latest", false); err != nil || head == nil {
		return failed("eth_getBlockByNumber", cmp.Or(err, engine.ErrNotFound))
	}
	_, err = x.auth.BlockByHash(ctx, head.Hash)
	if errors.Is(err, engine.ErrNotFound) {
		return fmt.Errorf("its head is %s, which the Engine API does not know: %s", head.Hash, expected)
	}
	return err
}

func (x *examination) batches(ctx context.Context) error {
	calls := make([]rpc.BatchElem, maxBatch)
	for i := range calls {
		calls[i] = rpc.BatchElem{Method: "eth_chainId", Result: new(hexutil.Big)}
	}
	if err := batch(ctx, x.public, calls); err != nil {
		return fmt.Errorf("%w: expected that it takes %d calls at once", err, maxBatch)
	}
	return nil
}

func (x *examination) state(ctx context.Context) error {
	var (
		balance hexutil.Big
		nonce   hexutil.Uint64
		code    hexutil.Bytes
		value   common.Hash
		at      = rpc.BlockNumberOrHashWithHash(x.head.Hash, false)
	)
	return batch(ctx, x.public, []rpc.BatchElem{
		{Method: "eth_getBalance", Args: []any{types.L1BlockAddr, at}, Result: &balance},
		{Method: "eth_getTransactionCount", Args: []any{types.L1BlockAddr, at}, Result: &nonce},
		{Method: "eth_getCode", Args: []any{types.L1BlockAddr, at}, Result: &code},
		{Method: "eth_getStorageAt", Args: []any{types.L1BlockAddr, common.Hash{}, at}, Result: &value},
	})
}

func (x *examination) pool(ctx context.Context) error {
	var content map[string]map[common.Address]map[string]*types.Transaction
	return failed("txpool_content", x.public.CallContext(ctx, &content, "txpool_content"))
}

func (x *examination) news(ctx context.Context) error {
	var f filters
	if err := batch(ctx, x.public, f.install()); err != nil {
		return err
	}
	_ = batch(ctx, x.public, f.uninstall()) // else they expire
	return nil
}

func (x *examination) storageRoots(ctx context.Context) error {
	var proof struct {
		Root *common.Hash `json:"storageHash"`
	}
	err := x.public.CallContext(ctx, &proof, "eth_getProof", types.L1BlockAddr, []string{}, rpc.BlockNumberOrHashWithHash(x.head.Hash, false))
	if err == nil && proof.Root == nil {
		err = errors.New("no storage root in the answer")
	}
	return failed("eth_getProof", err)
}

func (x *examination) traces(ctx context.Context) error {
	var touched any
	return failed("debug_traceCall", x.public.CallContext(ctx, &touched, "debug_traceCall", callArgs{To: &surveyor, Gas: 100_000, Value: new(hexutil.Big)},
		rpc.BlockNumberOrHashWithHash(x.head.Hash, false), map[string]any{"tracer": "prestateTracer"}))
}

// failed adds the method to the error of a call, and how to switch it on if the public RPC does not have it.
func failed(method string, err error) error {
	if unknownMethod(err) {
		namespace, _, _ := strings.Cut(method, "_")
		return fmt.Errorf("%s: %w: expected %s in the client's --http.api and --ws.api", method, err, namespace)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", method, err)
	}
	return nil
}

func unknownMethod(err error) bool {
	coded, ok := errors.AsType[rpc.Error](err)
	return ok && coded.ErrorCode() == -32601
}

// answered says whether something has answered, even if not as a client does. Then it will do the same again.
func answered(err error) bool {
	if status, ok := errors.AsType[rpc.HTTPError](err); ok {
		return status.StatusCode < http.StatusInternalServerError
	}
	_, broken := errors.AsType[net.Error](err)                                                                   // a timeout too
	return !broken && !errors.Is(err, engine.ErrUnavailable) && !strings.Contains(err.Error(), "(HTTP status 5") // of a WebSocket
}

// explain gives the reason of an error, without the URL, which may have credentials, and without pages of HTML.
func explain(err error) string {
	if status, ok := errors.AsType[rpc.HTTPError](err); ok {
		return "it answers with HTTP status " + status.Status
	}
	if _, ok := errors.AsType[*json.SyntaxError](err); ok || errors.Is(err, io.EOF) {
		return "it does not answer as a JSON-RPC server"
	}
	if broken, ok := errors.AsType[net.Error](err); ok && broken.Timeout() {
		return "it does not answer in time"
	}
	if u, ok := errors.AsType[*url.Error](err); ok {
		err = u.Err
	}
	return err.Error()
}
