package service

import (
	gethrpc "github.com/ethereum/go-ethereum/rpc"

	"github.com/ethereum-optimism/optimism/op-service/eth"
	oplog "github.com/ethereum-optimism/optimism/op-service/log"
	oprpc "github.com/ethereum-optimism/optimism/op-service/rpc"
	"github.com/ethereum-optimism/optimism/op-supernode/supernode"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/sequencing/health"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
)

// problems judges a status of this node, with the facts that the command status would gather by RPC.
func (s *statusSource) problems(status *rpc.Status) []health.Problem {
	facts := health.Facts{Now: s.clock.Now(), Status: status, Protocol: s.rules.protocolStatus(s.agreement.comet), Heads: map[uint64]health.Heads{}}
	for _, c := range s.core.Status() {
		facts.Heads[uint64(c.Chain)] = health.Heads{LocalSafe: healthBlock(c.LocalSafe), CrossSafe: healthBlock(c.Safe)}
	}
	if set, err := s.agreement.Operators(); err == nil { // else it is alone
		facts.Set = &client.Operators{Chains: set.Chains, Quorum: set.Quorum}
		for _, o := range set.Operators {
			facts.Set.Operators = append(facts.Set.Operators, client.OperatorInfo{Name: o.Name, Address: o.Address, Shortened: o.Shortened})
		}
		evidence := s.agreement.comet.Evidence()
		facts.Evidence = len(evidence.Subblocks) + len(evidence.Votes)
	}
	return health.Judge(facts, health.Limits{Lag: health.DefaultLag, SafeLag: health.NodesSafeLag})
}

func healthBlock(b eth.L2BlockRef) health.Block {
	return health.Block{Number: b.Number, Hash: b.Hash, Timestamp: b.Time}
}

func (s *statusSource) healthy() bool { return len(s.problems(s.wholeStatus())) == 0 }

// pageProblems is empty if the node is healthy. Operators publish the page, so it has only the public RPC's texts.
func (s *statusSource) pageProblems() (texts []string) {
	if s.healthy() {
		return nil
	}
	for _, p := range s.problems(s.status(s.proofs.public())) {
		texts = append(texts, p.Text)
	}
	if len(texts) == 0 {
		return []string{"op-shared-sequencer status tells the operator why"}
	}
	return texts
}

// operatorAPI is the namespace sharedseq on the rollup RPC. It is told apart from the public one by its port, and not by
// the caller's address, which is a local proxy's for every stranger. It needs no token, as users who run status may not
// read the secret, and as that port's answers to challengers show the same gaps.
type operatorAPI struct{ source *statusSource }

// Status is sharedseq_status, with all findings about fault proofs.
func (o operatorAPI) Status() *rpc.Status { return o.source.wholeStatus() }

// addRoutes adds the shared sequencer's own routes to the rollup RPC.
func (a *api) addRoutes(host *supernode.Supernode) error {
	status := a.servers.handler(a.version, oprpc.WithLogger(oplog.FromGeth(a.log)))
	if err := status.AddAPI(gethrpc.API{Namespace: rpc.Namespace, Service: operatorAPI{a.status}}); err != nil {
		return err
	}
	host.AddRoute(health.Route, status)
	if a.all.Access.JWT == nil {
		return nil
	}
	failsafe, err := a.adminHandler()
	if err != nil {
		return err
	}
	host.AddRoute("admin", failsafe)
	return nil
}
