package cometbft

import (
	"context"
	"crypto/ed25519"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"

	abci "github.com/cometbft/cometbft/abci/types"
	cmtcfg "github.com/cometbft/cometbft/config"
	"github.com/cometbft/cometbft/consensus"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/log"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/internal/certify"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/internal/readiness"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// app is CometBFT's application: it maps ABCI to the machine. CometBFT makes one call of
// PrepareProposal, ProcessProposal, FinalizeBlock and Commit at a time. An error or a panic in
// one of them ends CometBFT's consensus for good. So a proposal that fails is a pass or a
// rejection, and only a commit that fails is an error.
type app struct {
	abci.BaseApplication

	cfg           *Config
	comet         *cmtcfg.Config // pace and enterStep set its timeouts
	machine       rotation.Machine
	signer        *operators.Signer // nil for a follower
	self          voter             // of this node's consensus key
	guard         *guard
	setID         common.Hash
	evidence      *operators.EvidencePool
	stores        *stores
	certificates  *certify.Store
	changes       *changePool
	amendments    *amendmentPool
	claims        claimPool
	consensusKey  ed25519.PrivateKey // signs claims
	broadcast     func(kind byte, data []byte) error
	peers         *peerList
	presence      *presence
	log           log.Logger
	fatal         func(error)
	phase         func() phase
	announcements func() announcements

	turnCtx   context.Context // of Propose and Verify: ends when the rotation is stopped
	commitCtx context.Context // of Commit: ends when Stop does not wait any longer

	calls callTimer

	// Any goroutine reads these.
	consensus atomic.Pointer[consensus.State] // CometBFT's; nil until the node is made
	tallies   tallies
	lastVotes lastVotes
	rounds    rounds
	member    atomic.Bool                              // this node's operator is in the set, or was
	durable   atomic.Uint64                            // the height that the newest slot in the ledger ends with
	ready     atomic.Pointer[[]sequence.ChainID]       // by each operator's newest vote
	standing  atomic.Pointer[client.CertifiedStanding] // the newest one
	mu        sync.RWMutex
	state     *state // after the newest committed height; replaced, never changed

	// Only ABCI calls use these.
	block      *block                    // between FinalizeBlock and Commit
	slotVotes  [][]byte                  // for the heights of the slot that is not complete yet
	proposed   *operators.SignedSubblock // newest subblock of this operator
	unagreed   *operators.Header         // of the newest proposal, until it is agreed on
	readiness  readiness.Tally[voter]
	collected  *certify.Collector // signatures of the newest height's statement
	entryPause entryPause
	decoded    decoded // newest subblock: CometBFT gives the same one several times
}

// phase says why CometBFT calls the app.
type phase int

const (
	replaying phase = iota // at the start: the heights after the ledger's last slot
	syncing                // heights that the other operators have agreed on already
	voting
)

func (a *app) current() *state {
	a.mu.RLock()
	defer a.mu.RUnlock()
	return a.state
}

// Info says where the ledger ends: at the last slot boundary. CometBFT then repeats
// FinalizeBlock and Commit for the heights after it.
func (a *app) Info(context.Context, *abci.RequestInfo) (*abci.ResponseInfo, error) {
	s := a.current()
	info := &abci.ResponseInfo{Data: "op-shared-sequencer", AppVersion: 1, LastBlockHeight: int64(s.height)}
	if s.height > 0 {
		info.LastBlockAppHash = s.hash[:]
	}
	return info, nil
}

func (a *app) InitChain(_ context.Context, req *abci.RequestInitChain) (*abci.ResponseInitChain, error) {
	if req.ChainId != a.cfg.Genesis.Set {
		return nil, fmt.Errorf("consensus data are of set %s, this is %s", req.ChainId, a.cfg.Genesis.Set)
	}
	s := a.current()
	return &abci.ResponseInitChain{AppHash: s.hash[:]}, nil
}

// Query answers whether a node may connect.
func (a *app) Query(_ context.Context, req *abci.RequestQuery) (*abci.ResponseQuery, error) {
	if id, ok := strings.CutPrefix(req.Path, "/p2p/filter/id/"); ok && !a.cfg.Public && !a.peers.has(id) {
		a.cfg.Metrics.ConnectionRefused()
		return &abci.ResponseQuery{Code: 1, Log: "not among the peers of this node"}, nil
	}
	return &abci.ResponseQuery{}, nil
}
