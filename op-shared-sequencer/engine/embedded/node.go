// Package embedded runs the patched op-geth inside this process: one chain's
// execution for devnets and tests, with everything a process of its own serves, and
// an engine.Engine that calls it without RPC.
package embedded

import (
	"cmp"
	"crypto/ecdsa"
	"errors"
	"fmt"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"strconv"

	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core"
	"github.com/ethereum/go-ethereum/core/rawdb"
	"github.com/ethereum/go-ethereum/core/txpool/legacypool"
	gethEth "github.com/ethereum/go-ethereum/eth"
	"github.com/ethereum/go-ethereum/eth/catalyst"
	"github.com/ethereum/go-ethereum/eth/ethconfig"
	"github.com/ethereum/go-ethereum/eth/filters"
	"github.com/ethereum/go-ethereum/eth/tracers"
	_ "github.com/ethereum/go-ethereum/eth/tracers/js"     // tracers register themselves
	_ "github.com/ethereum/go-ethereum/eth/tracers/native" // callTracer, prestateTracer and others
	"github.com/ethereum/go-ethereum/log"
	"github.com/ethereum/go-ethereum/node"
	"github.com/ethereum/go-ethereum/p2p"
	"github.com/ethereum/go-ethereum/p2p/enode"
	"github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Listen is where a server listens.
type Listen struct {
	Host string // default 127.0.0.1
	Port int    // 0: any free one
}

func (l Listen) host() string {
	if l.Host == "" {
		return "127.0.0.1"
	}
	return l.Host
}

// Config describes a node. Chain and Genesis are required.
type Config struct {
	Chain   sequence.ChainID
	Genesis *core.Genesis
	// DataDir keeps the chain, in the layout of `op-geth --datadir`. Empty: in memory.
	DataDir string
	// Archive writes the state of every block to the disk (hash scheme), so that a crash
	// loses no block. Without it, op-geth keeps the states of the newest 128 to 256 blocks in memory.
	Archive   bool
	JWTSecret [32]byte // of the authenticated port
	Auth      Listen   // Engine API and sessions, HTTP and WebSocket on one port
	HTTP      *Listen  // public RPC; nil: none
	WS        *Listen  // public RPC; nil: none; may be the same port as HTTP's
	P2P       *P2P     // nil: no networking
	// Ingress is the URL where the pool has transactions checked that execute messages
	// (supervisor_checkAccessList), before it takes them. Empty: it takes all.
	Ingress string
	Cache   Cache // zero fields take DefaultCache's values
	Log     log.Logger
}

// P2P is op-geth's own networking, without discovery. It carries transactions from pool
// to pool. Blocks come from the rollup node. Peers only serve the blocks that op-geth
// fetches when the rollup node sets a head that it does not have.
type P2P struct {
	Listen
	// Key is the node's identity. nil: the one in DataDir, which is created if it is missing.
	Key *ecdsa.PrivateKey
	// Peers are dialed until they answer, and only they get transactions. The limit on the number of peers does not apply to them.
	Peers []*enode.Node
}

// Peer is a node as P2P.Peers names it.
func Peer(key *ecdsa.PublicKey, ip net.IP, port int) *enode.Node {
	return enode.NewV4(key, ip, port, 0)
}

// Cache sizes in MB.
type Cache struct {
	Database int // blocks of the database, and twice as much for its tables in memory
	State    int // state read, and state not written yet, each
	Snapshot int // flat state read
}

// DefaultCache suits a few engines in one process. op-geth's defaults are for a process that
// has a machine to itself.
var DefaultCache = Cache{Database: 64, State: 64, Snapshot: 32}

func (c Cache) orDefault() Cache {
	c.Database = cmp.Or(c.Database, DefaultCache.Database)
	c.State = cmp.Or(c.State, DefaultCache.State)
	c.Snapshot = cmp.Or(c.Snapshot, DefaultCache.Snapshot)
	return c
}

func (c *Config) check() error {
	switch {
	case c.Chain == 0:
		return errors.New("no chain ID")
	case c.Genesis == nil || c.Genesis.Config == nil || c.Genesis.Config.ChainID == nil:
		return errors.New("no genesis, or one without a chain config")
	case c.Genesis.Config.ChainID.Cmp(new(big.Int).SetUint64(uint64(c.Chain))) != 0:
		return fmt.Errorf("the genesis is chain %s's", c.Genesis.Config.ChainID)
	}
	return nil
}

// PublicModules are those that wallets, explorers, developers and op-batcher use; op-batcher sets its
// data limit with miner. Devnets also serve them from engines in processes of their own.
func PublicModules() []string { return []string{"eth", "net", "web3", "txpool", "debug", "miner"} }

// maxPeers is enough for the replicas of a devnet. Configured peers are not counted.
const maxPeers = 25

func (c *Config) nodeConfig(jwtFile string) *node.Config {
	nc := &node.Config{
		Name:                 "geth",
		DataDir:              c.DataDir,
		Logger:               c.Log,
		AuthAddr:             c.Auth.host(),
		AuthPort:             c.Auth.Port,
		AuthVirtualHosts:     []string{"*"}, // the secret protects the port
		JWTSecret:            jwtFile,
		HTTPTimeouts:         rpc.DefaultHTTPTimeouts,
		BatchRequestLimit:    node.DefaultConfig.BatchRequestLimit,
		BatchResponseMaxSize: node.DefaultConfig.BatchResponseMaxSize,
		P2P:                  p2p.Config{NoDiscovery: true, NoDial: true},
	}
	if c.HTTP != nil {
		nc.HTTPHost, nc.HTTPPort, nc.HTTPModules = c.HTTP.host(), c.HTTP.Port, PublicModules()
		nc.HTTPVirtualHosts, nc.HTTPCors = []string{"*"}, []string{"*"}
	}
	if c.WS != nil {
		nc.WSHost, nc.WSPort, nc.WSModules = c.WS.host(), c.WS.Port, PublicModules()
		nc.WSOrigins = []string{"*"}
	}
	if c.P2P != nil {
		nc.P2P.NoDial, nc.P2P.MaxPeers = false, maxPeers
		nc.P2P.ListenAddr = net.JoinHostPort(c.P2P.host(), strconv.Itoa(c.P2P.Port))
		nc.P2P.PrivateKey, nc.P2P.StaticNodes, nc.P2P.TrustedNodes = c.P2P.Key, c.P2P.Peers, c.P2P.Peers
	}
	return nc
}

func (c *Config) ethConfig() *ethconfig.Config {
	ec := ethconfig.Defaults
	ec.Genesis, ec.NetworkId = c.Genesis, uint64(c.Chain)
	ec.SyncMode = ethconfig.FullSync // snap, the default, holds payloads back until it has peers
	ec.StateScheme = rawdb.PathScheme
	cache := c.Cache.orDefault()
	ec.RollupTxPoolTrustedPeersOnly = true
	ec.InteropMessageRPC, ec.InteropMempoolFiltering = c.Ingress, c.Ingress != ""
	if c.Archive {
		ec.StateScheme, ec.NoPruning = rawdb.HashScheme, true
	}
	ec.DatabaseCache, ec.TrieCleanCache, ec.TrieDirtyCache, ec.SnapshotCache = cache.Database, cache.State, cache.State, cache.Snapshot
	ec.LogNoHistory = true            // the log index reads 65,536 rows at every start (0.5 to 1 s); without it logs are searched by bloom
	ec.Miner.GasPrice = big.NewInt(1) // wei: the sequencer takes any tip
	ec.TxPool = legacypool.DefaultConfig
	ec.TxPool.NoLocals, ec.TxPool.Journal = true, ""
	ec.TxPool.AccountSlots, ec.TxPool.GlobalSlots = 20_000, 40_000
	ec.TxPool.AccountQueue, ec.TxPool.GlobalQueue = 20_000, 40_000
	return &ec
}

// Settings returns op-geth's own settings that Start uses, for tests that compare them with others.
func (c *Config) Settings() (*ethconfig.Config, *node.Config) { return c.ethConfig(), c.nodeConfig("") }

// Node is a running op-geth.
type Node struct {
	stack  *node.Node
	eth    *gethEth.Ethereum
	engine *direct
	http   bool
	ws     bool
}

// Start starts a node, which the caller has to close. If op-geth itself fails to start, because
// a port is taken for instance, goroutines of its parts keep running.
func Start(cfg Config) (*Node, error) {
	return StartWith(cfg, func(*ethconfig.Config, *node.Config) {})
}

// StartWith is Start, and lets the caller change op-geth's own settings first.
func StartWith(cfg Config, change func(*ethconfig.Config, *node.Config)) (*Node, error) {
	n, err := start(cfg, change)
	if err != nil {
		return nil, fmt.Errorf("embedded op-geth of chain %s: %w", cfg.Chain, err)
	}
	return n, nil
}

func start(cfg Config, change func(*ethconfig.Config, *node.Config)) (*Node, error) {
	if err := cfg.check(); err != nil {
		return nil, err
	}
	// op-geth takes the secret only as a file, which it reads while it starts.
	secrets, err := os.MkdirTemp("", "op-geth-jwt-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(secrets)
	jwtFile := filepath.Join(secrets, "jwt.hex")
	if err := os.WriteFile(jwtFile, []byte(hexutil.Encode(cfg.JWTSecret[:])), 0o600); err != nil {
		return nil, err
	}
	ec, nc := cfg.ethConfig(), cfg.nodeConfig(jwtFile)
	change(ec, nc)
	stack, err := node.New(nc)
	if err != nil {
		return nil, err
	}
	if cfg.DataDir != "" && rawdb.PreexistingDatabase(stack.ResolvePath("chaindata")) != "" {
		ec.StateScheme = "" // a database keeps the one that it was made with
	}
	backend, err := gethEth.New(stack, ec)
	if err != nil {
		return nil, errors.Join(err, stack.Close())
	}
	// As in cmd/geth. Direct calls and RPC use the same ConsensusAPI, and so share its
	// locks and its record of blocks.
	api := catalyst.NewConsensusAPI(backend)
	filterSystem := filters.NewFilterSystem(backend.APIBackend, filters.Config{
		LogCacheSize:  ec.FilterLogCacheSize,
		LogQueryLimit: ec.LogQueryLimit,
		RangeLimit:    ec.RangeLimit,
	})
	stack.RegisterAPIs(tracers.APIs(backend.APIBackend))
	stack.RegisterAPIs([]rpc.API{
		{Namespace: "engine", Service: api, Authenticated: true},
		{Namespace: "eth", Service: filters.NewFilterAPI(filterSystem)},
	})
	catalyst.RegisterSessions(stack, backend, catalyst.DefaultSessionConfig)
	if err := stack.Start(); err != nil { // a stack that fails to start closes itself
		return nil, err
	}
	return &Node{
		stack:  stack,
		eth:    backend,
		engine: newDirect(cfg.Chain, backend, api, stack.Attach()),
		http:   cfg.HTTP != nil,
		ws:     cfg.WS != nil,
	}, nil
}

// Close ends open sessions, waits for running calls and stops the node.
func (n *Node) Close() error {
	n.engine.stop()
	return n.stack.Close()
}

// Engine calls the node directly. It lives as long as the node.
func (n *Node) Engine() engine.Engine { return n.engine }

// HTTPEndpoint is the URL of the public RPC, empty if there is none.
func (n *Node) HTTPEndpoint() string {
	if !n.http {
		return ""
	}
	return n.stack.HTTPEndpoint()
}

// WSEndpoint is the URL of the public RPC over WebSocket, empty if there is none.
func (n *Node) WSEndpoint() string {
	if !n.ws {
		return ""
	}
	return n.stack.WSEndpoint()
}

// AuthEndpoint is the URL of the authenticated RPC over WebSocket. HTTP is served on
// the same port.
func (n *Node) AuthEndpoint() string { return n.stack.WSAuthEndpoint() }

// AuthHTTPEndpoint is the URL of the authenticated RPC over HTTP.
func (n *Node) AuthHTTPEndpoint() string { return n.stack.HTTPAuthEndpoint() }

// Enode is the address at which peers reach the node, nil without networking.
func (n *Node) Enode() *enode.Node {
	if n.stack.Server().ListenAddr == "" {
		return nil
	}
	return n.stack.Server().Self()
}

// Peers is the number of connected peers.
func (n *Node) Peers() int { return n.stack.Server().PeerCount() }

// Backend gives tests access to the parts of op-geth, such as the transaction pool.
func (n *Node) Backend() *gethEth.Ethereum { return n.eth }

// Consensus is the Engine API of the node, as Go calls.
func (n *Node) Consensus() *catalyst.ConsensusAPI { return n.engine.api }

// Stack is the node that hosts the parts: its RPC handler, its p2p server.
func (n *Node) Stack() *node.Node { return n.stack }
