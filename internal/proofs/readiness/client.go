package readiness

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/rpc"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/proofs/games"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/jsonrpc"
)

// recentStates is above the number of states that an op-geth has even if it keeps no old ones.
const recentStates = 130

const clientsManual = "docs/fault-proofs.md#a-node-that-keeps-proofs"

// konaMethods are what kona-host asks of a chain's client, besides old proofs.
var konaMethods = []string{"debug_executePayload", "debug_dbGet", "debug_getRawHeader", "debug_getRawReceipts"}

// Client is the RPC of an execution client.
type Client interface {
	Call(ctx context.Context, result any, method string, args ...any) error
}

// Role is a task that some client of each chain must do, often on another machine.
type Role struct {
	// Flag is op-node's flag that names those clients.
	Flag string
	task string
	loss string // what happens if the client cannot do it
}

// The roles of clients.
var (
	Withdrawals = Role{"shared-sequencer.fault-proofs.withdrawals-rpc", "prove withdrawals", "users cannot withdraw through it"}
	Kona        = Role{"shared-sequencer.fault-proofs.kona-rpc", "serve kona-host", "a game that goes to the bottom is lost"}
	Roles       = []Role{Withdrawals, Kona}
)

// CheckClients tries the clients that the operator has named, and gives each of them timeout. A role without a name is not
// checked. The line that says so tells whether the chain's client in own could take the role.
func (c *Checker) CheckClients(ctx context.Context, factories []*games.Factory, own map[uint64]Client, timeout time.Duration) *Report {
	r := &Report{Factories: factories, public: !c.ShownAtOnce}
	for _, role := range Roles {
		var unnamed []games.Chain
		for _, f := range factories {
			for _, chain := range f.Chains {
				t := trial{role, f, chain, timeout}
				switch named := c.Named[role][chain.ID]; {
				case named != nil:
					t.judge(ctx, r, named)
				case role == Kona && !c.playsGames(f):
				case own[chain.ID] != nil:
					r.unnamed(role, []games.Chain{chain}, ". The node's own client "+t.describe(ctx, own[chain.ID]))
				default:
					unnamed = append(unnamed, chain)
				}
			}
		}
		if len(unnamed) > 0 {
			r.unnamed(role, unnamed, "")
		}
	}
	return r
}

// playsGames says whether a challenger of this node runs a fault-proof program for the factory's respected games.
func (c *Checker) playsGames(f *games.Factory) bool {
	return !c.NoChallenger && !f.Type.IsPermissioned()
}

func (r *Report) unnamed(role Role, chains []games.Chain, remark string) {
	r.unchecked(chains, "whether any client can %s: name it with op-node's --%s (%s)%s", role.task, role.Flag, clientsManual, remark)
}

// trial tries clients of one chain in one role.
type trial struct {
	role    Role
	factory *games.Factory
	chain   games.Chain
	timeout time.Duration
}

// lack is a client's own answer that it cannot do its task. Any other error leaves that open.
type lack string

func (l lack) Error() string { return string(l) }

var errYoung = errors.New("the chain is too young to show that it keeps old proofs")

func (t trial) judge(ctx context.Context, r *Report, named Client) {
	chains := []games.Chain{t.chain}
	block, err := t.run(ctx, named)
	switch _, cannot := errors.AsType[lack](err); {
	case cannot:
		r.add(Clients, chains, "the client of --%s cannot %s, so %s: %s (%s)", t.role.Flag, t.role.task, t.role.loss, err, clientsManual)
	case err != nil:
		r.unchecked(chains, "whether the client of --%s can %s (%s): run check-config --online later, with a long --timeout", t.role.Flag, t.role.task, err)
	default:
		r.verified(chains, "the client of --%s has what it needs to %s, back to block %d at least", t.role.Flag, t.role.task, block)
	}
}

func (t trial) describe(ctx context.Context, own Client) string {
	block, err := t.run(ctx, own)
	switch _, cannot := errors.AsType[lack](err); {
	case cannot:
		return fmt.Sprint("cannot: ", err)
	case err != nil:
		return fmt.Sprint("does not show it: ", err)
	}
	return fmt.Sprintf("can, back to block %d at least", block)
}

// run returns the old block of which the client has given a proof.
func (t trial) run(ctx context.Context, client Client) (uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, t.timeout)
	defer cancel()
	var id hexutil.Uint64
	if err := client.Call(ctx, &id, "eth_chainId"); err != nil {
		return 0, err
	}
	if uint64(id) != t.chain.ID {
		return 0, lack(fmt.Sprint("it is a client of chain ", uint64(id)))
	}
	if t.role == Withdrawals {
		return t.oldProof(ctx, client, t.factory.At)
	}
	if err := servesKona(ctx, client); err != nil {
		return 0, err
	}
	return t.oldProof(ctx, client, t.factory.Since)
}

// oldProof asks for the proof that a withdrawal needs, at a block that is at least as old as an anchor.
func (t trial) oldProof(ctx context.Context, client Client, anchor uint64) (uint64, error) {
	var latest hexutil.Uint64
	if err := client.Call(ctx, &latest, "eth_blockNumber"); err != nil {
		return 0, err
	}
	head, block := uint64(latest), t.chain.Rollup.Genesis.L2.Number
	young := head <= block+recentStates
	if !young {
		block = head - recentStates
	}
	if t.factory.Anchored() && t.factory.Known() {
		if newest := t.factory.Block(t.chain, t.factory.At); head < newest {
			return 0, lack(fmt.Sprintf("it has not synced to block %d, the anchor's", newest))
		}
		block = min(block, t.factory.Block(t.chain, anchor))
	}
	var proof struct{ AccountProof []hexutil.Bytes }
	err := client.Call(ctx, &proof, "eth_getProof", predeploys.L2ToL1MessagePasserAddr, []common.Hash{{}}, hexutil.Uint64(block))
	switch {
	case hasCode(err, eth.MethodNotFound) || jsonrpc.PrunedProof(err):
		return 0, lack(fmt.Sprintf("it has no proof of block %d (%s)", block, err))
	case err != nil:
		return 0, err
	case len(proof.AccountProof) == 0:
		return 0, lack(fmt.Sprintf("its proof of block %d is empty", block))
	case young:
		return 0, errYoung
	}
	return block, nil
}

// servesKona calls each method without parameters, so that it does no work. A client that has the method objects to that.
func servesKona(ctx context.Context, client Client) error {
	var missing []string
	for _, method := range konaMethods {
		switch err := client.Call(ctx, nil, method); {
		case hasCode(err, eth.MethodNotFound):
			missing = append(missing, method)
		case err != nil && !hasCode(err, eth.InvalidParams):
			return err
		}
	}
	if len(missing) > 0 {
		return lack("it lacks " + strings.Join(missing, ", ") + ", which an op-reth has")
	}
	return nil
}

func hasCode(err error, code eth.ErrorCode) bool {
	answer, ok := errors.AsType[rpc.Error](err)
	return ok && eth.ErrorCode(answer.ErrorCode()) == code
}
