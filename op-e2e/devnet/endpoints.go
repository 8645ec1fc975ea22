package devnet

import (
	"encoding/json"
	"fmt"
	"path/filepath"

	"github.com/ethereum/go-ethereum/common"

	"github.com/ethereum-optimism/optimism/op-service/ioutil"
	"github.com/ethereum-optimism/optimism/op-service/jsonutil"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/gateway"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

// Endpoints is where a devnet listens, for people and tools. Node, SharedSequencer and
// Chains are the first operator's.
type Endpoints struct {
	L1              string                    `json:"l1"`
	L1WS            string                    `json:"l1WS"`
	L1Beacon        string                    `json:"l1Beacon"`
	L1ChainID       uint64                    `json:"l1ChainId"`
	Node            string                    `json:"node"`
	SharedSequencer string                    `json:"sharedSequencer"`
	StatusPage      string                    `json:"statusPage,omitempty"`
	Metrics         string                    `json:"metrics,omitempty"` // of op-node
	Chains          map[uint64]ChainEndpoints `json:"chains"`
	TestToken       common.Address            `json:"testToken"` // on every L2
	Operators       []OperatorEndpoints       `json:"operators,omitempty"`
	// TestTokenV2 moves through TokenBridge, and TestToken stays on its chain.
	TestTokenV2 common.Address `json:"testTokenV2,omitzero"`
}

// OperatorEndpoints is where one operator of several listens.
type OperatorEndpoints struct {
	Address         common.Address            `json:"address"` // of its key
	Node            string                    `json:"node"`
	SharedSequencer string                    `json:"sharedSequencer"`
	StatusPage      string                    `json:"statusPage,omitempty"`
	Chains          map[uint64]ChainEndpoints `json:"chains"`
	PID             int                       `json:"pid,omitempty"` // of its process, if it has its own
}

// ChainEndpoints is where one rollup's services listen.
type ChainEndpoints struct {
	// Gateway is the RPC for wallets and tools, over HTTP and WebSocket. RPC and WS are the client behind it.
	Gateway string `json:"gateway"`
	RPC     string `json:"rpc"`
	WS      string `json:"ws"`
	Node    string `json:"node"`
	// Stream is the rollup's Subblocks stream.
	Stream string `json:"stream,omitempty"`
	// Portal and DisputeGameFactory are its contracts on L1, for deposits and withdrawals. Operators' entries leave them out.
	Portal             common.Address `json:"portal,omitzero"`
	DisputeGameFactory common.Address `json:"disputeGameFactory,omitzero"`
	// SuperRoots serves those of its dependency set. Operators' entries leave it out.
	SuperRoots string `json:"superRoots,omitempty"`
	// DAServer has its batches, if it has Alt-DA. Operators' entries leave it out.
	DAServer string `json:"daServer,omitempty"`
}

// EndpointsFile is the name of the file with the endpoints in the devnet's directory. It
// is written when everything runs, and is of the last start.
const EndpointsFile = "endpoints.json"

// Endpoints says where everything listens.
func (d *Devnet) Endpoints() Endpoints {
	e := Endpoints{
		L1: d.l1.HTTP(), L1WS: d.l1.WS(), L1Beacon: d.l1.Beacon(), L1ChainID: d.genesis.L1.Config.ChainID.Uint64(),
		Node: d.NodeURL(), SharedSequencer: d.SharedSequencerURL(), StatusPage: d.ops[0].StatusPageURL(),
		Chains: d.ops[0].endpoints(), TestToken: d.genesis.TestToken, TestTokenV2: d.genesis.TestTokenV2,
	}
	for id, chain := range e.Chains {
		chain.Portal = d.genesis.Addresses[id].OptimismPortalProxy
		chain.DisputeGameFactory = d.genesis.Addresses[id].DisputeGameFactoryProxy
		chain.SuperRoots = e.Node + d.genesis.Route(id)
		chain.DAServer = d.DAServers()[id]
		e.Chains[id] = chain
	}
	if port := d.cfg.Ports.metrics(0); port != 0 {
		e.Metrics = fmt.Sprintf("http://127.0.0.1:%d/metrics", port)
	}
	if len(d.ops) > 1 {
		for _, o := range d.ops {
			e.Operators = append(e.Operators, OperatorEndpoints{
				Address: o.Address(), Node: o.NodeURL(), SharedSequencer: o.SharedSequencerURL(), StatusPage: o.StatusPageURL(), Chains: o.endpoints(), PID: o.PID(),
			})
		}
	}
	return e
}

// GatewayURL is a chain's RPC at which calls and transactions can reach other chains.
func (o *Operator) GatewayURL(chain uint64) string {
	return fmt.Sprint(o.SharedSequencerURL(), gateway.Path, chain)
}

// GatewayURL is the first operator's.
func (d *Devnet) GatewayURL(chain uint64) string { return d.ops[0].GatewayURL(chain) }

func (o *Operator) endpoints() map[uint64]ChainEndpoints {
	out := map[uint64]ChainEndpoints{}
	for _, id := range o.chains {
		out[id] = ChainEndpoints{Gateway: o.GatewayURL(id), RPC: o.EngineRPC(id), WS: o.EngineWS(id), Node: o.NodeRPC(id), Stream: o.SubblocksURL(id)}
	}
	return out
}

func (d *Devnet) writeEndpoints() error {
	return jsonutil.WriteJSON(d.Endpoints(), ioutil.ToAtomicFile(filepath.Join(d.dir, EndpointsFile), 0o644))
}

// ReadEndpoints reads the endpoints of the devnet in dir.
func ReadEndpoints(dir string) (*Endpoints, error) {
	data, err := input.File(filepath.Join(dir, EndpointsFile), maxSettings)
	if err != nil {
		return nil, err
	}
	e := new(Endpoints)
	if err := json.Unmarshal(data, e); err != nil {
		return nil, fmt.Errorf("%s in %s: %w", EndpointsFile, dir, err)
	}
	return e, nil
}
