// Package gateway is an Ethereum RPC for each chain, at which ordinary calls and transactions may reach other chains.
//
// The chain's client says whether one does (trial.go). Only those take the sequencer's time: calls as queries, transactions as
// bundles. The gateway stores nothing, so every operator gives the same answers, also after a restart.
package gateway

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"strings"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/log"
	"github.com/ethereum/go-ethereum/node"
	gethrpc "github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/ethrpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Path begins the paths of the RPCs: <Path><chain ID>.
const Path = "/eth/"

// Sequencer takes what reaches other chains, under its limits. rpc.API implements it.
type Sequencer interface {
	Admit(ctx context.Context, cost int) error
	Query(ctx context.Context, q synccall.Query) (*synccall.Answer, error)
	Trace(ctx context.Context, hash common.Hash) (*client.Execution, error)
	Send(b *sequence.Bundle) (*client.SendResult, error)
}

// Pool knows the transactions that went to the sequencer. bundlepool.Pool implements it.
type Pool interface {
	Earliest() sequence.Slot
	Brackets(chain sequence.ChainID) bool
	LoneByHash(chain sequence.ChainID, hash common.Hash) *bundlepool.Lone
	LoneByNonce(chain sequence.ChainID, from common.Address, nonce uint64) *bundlepool.Lone
	LoneUndone(chain sequence.ChainID, from common.Address) []*bundlepool.Lone
}

// Config has what the gateway uses.
type Config struct {
	Clients   map[sequence.ChainID]*Client
	Sequencer Sequencer
	Pool      Pool
	Tips      func([]sequence.ChainID) []client.Tips
	// Proxied says that users share the address of a proxy, which limits them.
	Proxied bool
	// Recorder makes the metrics of some methods. Optional.
	Recorder func(methods ...string) gethrpc.Recorder
	Log      log.Logger
}

// Gateway handles all paths that begin with Path.
type Gateway struct {
	handlers map[string]http.Handler // by chain ID
	servers  []*gethrpc.Server
}

// server is the gateway of one chain.
type server struct {
	Config
	chain       ethrpc.Chain
	subscribers subscribers
}

// The RPC server serves every exported method of these types, and no others.
type (
	eth struct {
		*server
		ethrpc.Eth
	}
	debug     struct{ *server }
	sharedseq struct{ *server }
)

type param = ethrpc.Param

// New makes the RPCs.
func New(cfg Config) (*Gateway, error) {
	g := &Gateway{handlers: map[string]http.Handler{}}
	for id := range cfg.Clients {
		r, err := (&server{Config: cfg, chain: cfg.chainOf(id)}).register()
		if err != nil {
			return nil, err
		}
		all := []string{"*"} // wallets and apps are in browsers
		plain, socket := node.NewHTTPHandlerStack(r, all, all, nil), r.WebsocketHandler(all)
		g.servers = append(g.servers, r)
		g.handlers[id.String()] = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if strings.EqualFold(r.Header.Get("Upgrade"), "websocket") {
				socket.ServeHTTP(w, r)
			} else {
				plain.ServeHTTP(w, r)
			}
		})
	}
	return g, nil
}

func (c *Config) chainOf(id sequence.ChainID) ethrpc.Chain {
	return ethrpc.Chain{ID: id, RPC: c.Clients[id], Admit: c.Sequencer.Admit, Tips: c.Tips, Log: c.Log}
}

func (s *server) register() (*gethrpc.Server, error) {
	r := gethrpc.NewServer()
	r.SetBatchLimits(node.DefaultConfig.BatchRequestLimit, node.DefaultConfig.BatchResponseMaxSize)
	here := func(context.Context) ethrpc.Chain { return s.chain }
	names := []string{"eth_subscribe", "eth_unsubscribe", "eth_subscription"}
	for namespace, service := range map[string]any{
		"eth": &eth{s, here}, "net": ethrpc.Net(here), "web3": ethrpc.Web3(here), "debug": &debug{s}, client.Namespace: &sharedseq{s},
	} {
		if err := r.RegisterName(namespace, service); err != nil {
			return nil, err
		}
		for m := range reflect.TypeOf(service).Methods() {
			names = append(names, namespace+"_"+strings.ToLower(m.Name[:1])+m.Name[1:])
		}
	}
	if s.Recorder != nil {
		r.SetRecorder(s.Recorder(names...))
	}
	return r, nil
}

func (g *Gateway) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch h := g.handlers[strings.TrimSuffix(strings.TrimPrefix(r.URL.Path, Path), "/")]; {
	case h != nil:
		h.ServeHTTP(w, r)
	case len(g.handlers) == 0:
		http.Error(w, "this op-node has no gateway: it needs --shared-sequencer.gateway", http.StatusNotFound)
	default:
		http.Error(w, fmt.Sprintf("expected the path %s<chain ID>, with one of %v", Path, slices.Sorted(maps.Keys(g.handlers))), http.StatusNotFound)
	}
}

// Stop ends the WebSockets, which an HTTP server leaves open.
func (g *Gateway) Stop() {
	for _, r := range g.servers {
		r.Stop()
	}
}
