package upgrades

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/big"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/node"
	"github.com/ethereum/go-ethereum/params"
	"github.com/ethereum/go-ethereum/rpc"

	"github.com/ethereum-optimism/optimism/op-core/forks"
	"github.com/ethereum-optimism/optimism/op-node/rollup"
)

// Schedule is a client's answer to eth_config (EIP-7910). Current is the fork of its head.
type Schedule struct{ Current, Next, Last *Fork }

// Fork is a configuration of a client. It has no name.
type Fork struct {
	ActivationTime uint64
	BlobSchedule   *params.BlobConfig
}

// Endpoint is the RPC of a client or an op-node.
type Endpoint struct {
	URL string
	JWT *[32]byte // nil: it needs none
}

// Call makes one call. Its errors do not have the URL, which may contain credentials.
func (e Endpoint) Call(ctx context.Context, result any, method string, args ...any) error {
	var opts []rpc.ClientOption
	if e.JWT != nil {
		opts = append(opts, rpc.WithHTTPAuth(node.NewJWTAuth(*e.JWT)))
	}
	client, err := rpc.DialOptions(ctx, e.URL, opts...)
	if err == nil {
		defer client.Close()
		err = client.CallContext(ctx, result, method, args...)
	}
	if u, ok := errors.AsType[*url.Error](err); ok {
		err = u.Err
	}
	if err != nil {
		return fmt.Errorf("%s: %w", method, err)
	}
	return nil
}

// CallContract reads a contract in the latest block.
func (e Endpoint) CallContract(ctx context.Context, call ethereum.CallMsg, _ *big.Int) ([]byte, error) {
	var out hexutil.Bytes
	err := e.Call(ctx, &out, "eth_call", map[string]any{"to": call.To, "data": hexutil.Bytes(call.Data)}, "latest")
	return out, err
}

// Schedule asks a client for its forks.
func (e Endpoint) Schedule(ctx context.Context) (*Schedule, error) {
	var s Schedule
	if err := e.Call(ctx, &s, "eth_config"); err != nil {
		return nil, err
	}
	if s.Current == nil {
		return nil, errors.New("eth_config: no current fork")
	}
	return &s, nil
}

func (s *Schedule) forks() []*Fork {
	all := slices.DeleteFunc([]*Fork{s.Current, s.Next, s.Last}, func(f *Fork) bool { return f == nil })
	return slices.CompactFunc(all, func(a, b *Fork) bool { return a.ActivationTime == b.ActivationTime })
}

// lacks says whether the client certainly has no fork at a time. It does not tell of those before its current
// one, or between the next and the last.
func (s *Schedule) lacks(at uint64) bool {
	if at <= s.Current.ActivationTime {
		return false
	}
	return s.Next == nil || at < s.Next.ActivationTime || s.Last != nil && at > s.Last.ActivationTime
}

// Never is the value of a GethFlag that calls a fork off. Our op-geth then forgets the fork, and any other never reaches it.
const Never uint64 = math.MaxUint64

// GethFlag is the flag that gives op-geth the time of a fork.
func GethFlag(fork forks.Name) string {
	if fork == forks.Lagoon {
		return "override.interop"
	}
	return "override." + string(fork)
}

// OfClient compares the forks of a chain's execution client with op-node's.
func (s *Schedule) OfClient(r *rollup.Config, now time.Time) (out []Risk) {
	for _, f := range s.forks() {
		at := f.ActivationTime
		known := slices.ContainsFunc(scheduled, func(fork forks.Name) bool {
			ours := r.ActivationTime(fork)
			return ours != nil && *ours == at
		})
		if !known && at > r.Genesis.L2Time && at != Never {
			out = append(out, Riskf(unknownAt(at, now), r.L2ChainID,
				"its execution client has an upgrade at %s, and op-node has none then: give op-node a newer Superchain Registry or rollup config, or install a newer release%s", When(at), ifCalledOff(r)).from(at))
		}
	}
	for _, fork := range forks.From(forks.Karst) { // clients from before Karst answer with Ethereum's forks alone
		if at := r.ActivationTime(fork); at != nil && *at > r.Genesis.L2Time && s.lacks(*at) {
			out = append(out, Riskf(Certain, r.L2ChainID, "op-node has %s at %s, and its execution client does not: upgrade the client, or start op-geth with --%s=%d",
				fork, When(*at), GethFlag(fork), *at).from(*at))
		}
	}
	return out
}

// Agrees says that the client has told of its forks, and that up to a time it has op-node's.
func (s *Schedule) Agrees(r *rollup.Config, until uint64) bool {
	if s.Current == nil {
		return false
	}
	return !slices.ContainsFunc(s.OfClient(r, time.Unix(int64(until), 0)), func(risk Risk) bool { return risk.From <= until })
}

// ifCalledOff is the advice for a client that still has the next fork that op-node lacks.
func ifCalledOff(r *rollup.Config) string {
	for _, fork := range forks.From(forks.Karst) {
		if r.ActivationTime(fork) == nil {
			return fmt.Sprintf(". If %s was called off, start op-geth with --%s=%d", fork, GethFlag(fork), Never)
		}
	}
	return ""
}

// OfL1 compares the forks of an L1 client with the L1 config of a chain's op-node.
func (s *Schedule) OfL1(chain any, l1 *params.ChainConfig, now time.Time) (out []Risk) {
	if l1 == nil || l1.IsOptimism() { // an L2 as L1 has no blobs, and forks that its config does not name
		return nil
	}
	const advice = "give op-node a newer --vn.all.rollup.l1-chain-config, and check whether the upgrade needs a newer release"
	for _, f := range s.forks() {
		switch at := f.ActivationTime; {
		case at == 0: // L1's genesis, whose time a config does not have
		case f.BlobSchedule != nil && f.BlobSchedule.UpdateFraction != updateFraction(l1, at):
			out = append(out, Riskf(unknownAt(at, now), chain, "from %s, L1 has another price of blobs than op-node: %s", When(at), advice).from(at))
		case slices.Contains(forkTimes(l1), at):
		case f.BlobSchedule != nil: // which is all that derivation takes from the config
			out = append(out, Riskf(Possible, chain, "L1 has an upgrade at %s, which op-node does not know, and which keeps the price of blobs: %s", When(at), advice))
		default:
			out = append(out, Riskf(unknownAt(at, now), chain, "L1 has an upgrade at %s, which op-node does not know: %s", When(at), advice).from(at))
		}
	}
	return out
}

// Covers says whether an L1 config has all the forks of an older one, with the same prices of blobs.
func Covers(newer, older *params.ChainConfig) bool {
	for _, at := range forkTimes(older) {
		if !slices.Contains(forkTimes(newer), at) || updateFraction(newer, at) != updateFraction(older, at) {
			return false
		}
	}
	return true
}

func forkTimes(c *params.ChainConfig) (times []uint64) {
	for field, value := range reflect.ValueOf(c).Elem().Fields() {
		if strings.HasSuffix(field.Name, "Time") && field.Type == reflect.TypeFor[*uint64]() && !value.IsNil() {
			times = append(times, value.Elem().Uint())
		}
	}
	return times
}

// updateFraction is all that derivation uses of the blob schedule at a time; 0 without blobs.
func updateFraction(c *params.ChainConfig, at uint64) uint64 {
	if blobs := c.BlobConfig(c.LatestFork(at)); blobs != nil {
		return blobs.UpdateFraction
	}
	return 0
}
