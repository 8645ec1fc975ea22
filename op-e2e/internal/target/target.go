// Package target describes the operator at which a load aims, and watches how it bears that: whether its blocks are on
// time, whether it sets a chain aside, and how its processes grow. bench.OnOneCore starts one.
package target

import (
	"fmt"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/ethclient"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/gateway"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/recorder"
)

// Config says what is started.
type Config struct {
	// Devnet gives the block times, the genesis and the log.
	Devnet devnet.Config
	// Node and Engine are programs. Engines is the kind of the second: devnet.Process, Stock or Reth.
	Node, Engine string
	Engines      devnet.EngineMode
	// Traders is how many accounts are prepared for the benchmarks' real workload. Without any, the start is quicker.
	Traders int
}

// Node is one operator of two chains, with the settings of init --gateway --encrypted, and with wallet sessions and
// traces. It takes the loopback for its proxy.
type Node struct {
	Public, Metrics string            // URLs
	Engines         map[uint64]string // the URLs of the clients' own ports
	Chains          []uint64
	BlockTime       time.Duration
	Processes       []Process
	Heads           *recorder.Recorder

	Traders []devnet.Account
	// Work makes the i-th transaction of the real workload, without its nonce. It needs Traders.
	Work func(chain uint64, by common.Address, i int) devnet.Tx
	// FirstNonce is the next one of each trader at the start.
	FirstNonce uint64
}

// Process is op-node, or a client.
type Process struct {
	Name string
	PID  int
}

// Gateway is the URL of a chain's.
func (n *Node) Gateway(chain uint64) string { return fmt.Sprint(n.Public, gateway.Path, chain) }

// Engine is a client of a chain's own port.
func (n *Node) Engine(chain uint64) *ethclient.Client {
	return must.Get(ethclient.Dial(n.Engines[chain]))
}
