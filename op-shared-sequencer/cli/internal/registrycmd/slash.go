package registrycmd

import (
	"errors"
	"fmt"

	"github.com/ethereum/go-ethereum/common"
	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/stake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/program"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

const maxEvidenceFile = 16 << 20

var evidenceFlag = &cli.PathFlag{Name: "evidence", Usage: "File with evidence, in the form of the result of sharedseq_evidence.", DefaultText: "ask --rpc", TakesFile: true}

// evidence is a client.Evidence, and may have what client.Conflicts finds.
type evidence struct {
	Subblocks  []client.SubblockEvidence  `json:"subblocks"`
	Statements []client.StatementEvidence `json:"statements"`
	Votes      []client.VoteEvidence      `json:"votes"` // not slashable
}

func slash(r *run) (*plan, error) {
	proofs, err := r.proofs()
	if err != nil {
		return nil, err
	}
	p := planOf()
	seen := map[common.Address]bool{}
	for _, proof := range proofs {
		if seen[proof.Operator] {
			continue
		}
		seen[proof.Operator] = true
		bond, err := r.registry.AtStake(r.ctx, proof.Operator)
		if err != nil {
			return nil, err
		}
		if bond.Sign() > 0 {
			p.calls = append(p.calls, r.registry.Slash(proof))
			p.final += fmt.Sprintf("operator %s loses %s; ", proof.Operator, input.FormatEther(bond))
		}
	}
	if len(p.calls) == 0 {
		return nil, errors.New("there is no evidence against an operator that has a bond")
	}
	p.final += "the sender gets a small part, and the rest is burnt"
	return p, nil
}

// proofs connects, and returns what the flags say to submit.
func (r *run) proofs() ([]stake.Proof, error) {
	if path := r.c.Path(calldataFlag.Name); path != "" {
		return r.refute(path)
	}
	found, err := r.evidence()
	if err != nil {
		return nil, err
	}
	var proofs []stake.Proof
	for _, e := range found.Subblocks {
		proofs = append(proofs, stake.Proof{Operator: e.Leader, Data: e.SlashCall()})
	}
	for _, e := range found.Statements {
		proofs = append(proofs, stake.Proof{Operator: e.Signer, Data: e.SlashCall()})
	}
	return proofs, nil
}

// evidence connects, and reads it from the file or the RPC.
func (r *run) evidence() (*evidence, error) {
	if path := r.c.Path(evidenceFlag.Name); path != "" {
		var found evidence
		data, err := input.File(path, maxEvidenceFile)
		if err == nil {
			err = input.JSON(data, &found)
		}
		if err != nil {
			return nil, program.UsageError("--%s: %w: expected the result of sharedseq_evidence", evidenceFlag.Name, err)
		}
		return &found, r.connect()
	}
	if err := r.connect(); err != nil {
		return nil, err
	}
	node, err := r.operator()
	if err != nil {
		return nil, err
	}
	found, err := client.Call[evidence](r.nodeCtx, node, "evidence")
	return found, program.CallError(err)
}
