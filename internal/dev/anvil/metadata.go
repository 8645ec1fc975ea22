package anvil

import (
	"crypto/rand"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/version"
)

// clientName begins as OpenZeppelin's upgrades plugin and Hardhat's network helpers demand of a network for tests.
func clientName() string { return "anvil/anvil-compatible/sharedseq-dev/" + version.String() }

func (*Node) clientVersion(*request) (any, error) { return clientName(), nil }

// metadata is the result of anvil_metadata. With it, OpenZeppelin's upgrades plugin keeps a manifest for each instance outside of
// the project, and only reads the one of a fork's origin.
//
// hardhat_metadata has to stay unanswered: hardhat-ethers would then send with a block's gas, which is more than a transaction may have.
type metadata struct {
	ClientVersion     string         `json:"clientVersion"`
	ChainID           uint64         `json:"chainId"`
	InstanceID        common.Hash    `json:"instanceId"`
	LatestBlockNumber uint64         `json:"latestBlockNumber"`
	LatestBlockHash   common.Hash    `json:"latestBlockHash"`
	ForkedNetwork     *forkedNetwork `json:"forkedNetwork"`
}

type forkedNetwork struct {
	ChainID         uint64      `json:"chainId"`
	ForkBlockNumber uint64      `json:"forkBlockNumber"`
	ForkBlockHash   common.Hash `json:"forkBlockHash"`
}

func newInstanceID() (id common.Hash) {
	_, _ = rand.Read(id[:]) // it never fails
	return id
}

func (n *Node) metadata(r *request) (any, error) {
	head := r.chain.Head()
	m := metadata{
		ClientVersion: clientName(), ChainID: uint64(r.chain.ID), InstanceID: n.instance,
		LatestBlockNumber: head.Number.Uint64(), LatestBlockHash: head.Hash(),
	}
	if o := r.chain.Origin; o != nil {
		m.ForkedNetwork = &forkedNetwork{o.ChainID, uint64(o.Block.Number), o.Block.Hash}
	}
	return m, nil
}
