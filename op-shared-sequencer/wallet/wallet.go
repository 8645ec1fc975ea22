// Package wallet lets browser wallets make bundles. They sign a transaction only by sending it to the RPC of its
// chain. So an app gives them an RPC for each chain that keeps the transactions for the app, and answers as if they
// had run. Everything else is read from the chains' public RPCs: the sequencer's engines have no work with it.
package wallet

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/log"
	"github.com/ethereum/go-ethereum/node"
	gethrpc "github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/door"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ethrpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ration"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/overload"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/relay"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Path begins the paths of the RPCs: <Path><secret>/<chain ID>. The secret is 32 bytes that the app has drawn.
const Path = "/wallet/"

// Chain is a chain's public RPC. *gethrpc.Client implements it.
type Chain interface {
	CallContext(ctx context.Context, result any, method string, args ...any) error
}

// Pool checks bundles. bundlepool.Pool implements it.
type Pool interface {
	Slot() sequence.Slot
	Check(*sequence.Bundle) (*bundlepool.Entry, error)
}

// Config has what the RPCs use.
type Config struct {
	Chains map[sequence.ChainID]Chain
	Pool   Pool
	// Door is that of the port. Optional.
	Door *door.Door
	Now  func() time.Time
	Log  log.Logger
	// Tips returns what the sequencer suggests. nil: fees are those of the public RPCs.
	Tips func([]sequence.ChainID) []client.Tips
	// Proxied says that users share the address of a proxy, which limits them.
	Proxied bool
}

// Dial makes a client of a chain's public RPC over HTTP. It does not connect yet.
func Dial(url string) (*gethrpc.Client, error) { return ethrpc.Dial(url) }

// maxBatch is how many calls a request may have.
const maxBatch = 100

// places is how many requests a chain's client gets at once. Each answer may have ethrpc.MaxResponse bytes.
const places = 16

// link is a Chain whose requests take places.
type link struct {
	to     Chain
	places *ration.Places
}

func withPlaces(chains map[sequence.ChainID]Chain, terms ration.Terms) map[sequence.ChainID]Chain {
	links := map[sequence.ChainID]Chain{}
	for id, chain := range chains {
		links[id] = link{chain, ration.NewPlaces("wallets' requests", places, int(ethrpc.MaxAsking()), terms)}
	}
	return links
}

func (l link) CallContext(ctx context.Context, result any, method string, args ...any) error {
	return l.places.Do(ctx, func() error { return l.to.CallContext(ctx, result, method, args...) })
}

// server has the methods of the RPCs.
type server struct {
	Config
	sessions *sessions
	searches *ration.Places // for logs, in parts
	relayer  *relay.Relayer // signs relays in simulations only
}

// New makes the handler of all paths that begin with Path.
func New(cfg Config) (http.Handler, error) {
	key, err := crypto.GenerateKey()
	if err != nil {
		return nil, err
	}
	relayer, err := relay.New(key, relay.DefaultConfig())
	if err != nil {
		return nil, err
	}
	terms := ration.Terms{Proxied: cfg.Proxied}
	cfg.Chains = withPlaces(cfg.Chains, terms)
	s := &server{cfg, newSessions(cfg.Now), ration.NewPlaces("wide searches for logs", ethrpc.SearchPlaces, int(ethrpc.MaxAsking()), terms), relayer}
	r := gethrpc.NewServer()
	r.SetRecorder(cfg.Door.Recorder(overload.Common, ration.NewAnswers(ration.MaxHeld, terms).Recorder(nil)))
	r.SetBatchLimits(maxBatch, ethrpc.MaxResponse)
	for name, service := range map[string]any{"eth": &ethMethods{s, s.here}, "net": ethrpc.Net(s.here), "web3": ethrpc.Web3(s.here), "session": &sessionMethods{s}} {
		if err := r.RegisterName(name, service); err != nil {
			return nil, err
		}
	}
	all := []string{"*"} // wallets and apps are in browsers
	return cfg.Door.Handler(node.NewHTTPHandlerStack(s.route(r), all, all, nil)), nil
}

// place is which RPC a request came to.
type place struct {
	secret common.Hash
	chain  sequence.ChainID
}

type placeKey struct{}

// at returns the place that route has put there.
func at(ctx context.Context) place { return ctx.Value(placeKey{}).(place) }

// route tells the methods which RPC a request came to.
func (s *server) route(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		p, err := s.parse(r.URL.Path)
		if err != nil {
			http.Error(w, err.Error(), http.StatusNotFound)
			return
		}
		next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), placeKey{}, p)))
	})
}

func (s *server) parse(path string) (p place, _ error) {
	secret, chain, _ := strings.Cut(strings.TrimPrefix(path, Path), "/")
	id, err := input.ParseNumber(chain)
	if err != nil || p.secret.UnmarshalText([]byte(secret)) != nil {
		return p, fmt.Errorf("expected the path %s<0x and 64 hex digits>/<chain ID>", Path)
	}
	if len(s.Chains) == 0 {
		return p, errors.New("this operator has no RPCs for wallets: its op-node needs --shared-sequencer.wallets")
	}
	p.chain = sequence.ChainID(id)
	if s.Chains[p.chain] == nil {
		var known []sequence.ChainID
		for id := range s.Chains {
			known = append(known, id)
		}
		slices.Sort(known)
		return p, fmt.Errorf("chain %s has no RPC for wallets here: expected one of %v", p.chain, known)
	}
	return p, nil
}
