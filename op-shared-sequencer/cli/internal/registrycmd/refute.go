package registrycmd

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/stake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/program"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

var calldataFlag = &cli.PathFlag{Name: "calldata", Usage: "Instead of --evidence: file with a call of a verifier, in hex. Its certificate is compared with those of --rpc.", TakesFile: true}

// refute connects, and returns the proofs that the operator has against a certificate that somebody has shown to a verifier.
func (r *run) refute(path string) ([]stake.Proof, error) {
	if r.c.IsSet(evidenceFlag.Name) {
		return nil, program.UsageError("--%s and --%s are both set: expected one", calldataFlag.Name, evidenceFlag.Name)
	}
	var suspect *stake.Shown
	data, err := input.File(path, maxEvidenceFile)
	if err == nil {
		data, err = hexutil.Decode(strings.TrimSpace(string(data)))
	}
	if err == nil {
		suspect, err = stake.ReadShown(data)
	}
	if err != nil {
		return nil, program.UsageError("--%s: %w", calldataFlag.Name, err)
	}
	if err := r.connect(); err != nil {
		return nil, err
	}
	if err := r.needsSecond("takes only two certificates of one height, from `sharedseq certificate compare`"); err != nil {
		return nil, err
	}
	node, err := r.operator()
	if err != nil {
		return nil, err
	}
	proofs, err := stake.Refute(r.nodeCtx, archive{node}, r.registry.Set, suspect)
	if err != nil {
		return nil, program.CallError(fmt.Errorf("--%s: %w", program.RPCFlag.Name, err))
	}
	if len(proofs) == 0 {
		return nil, errors.New("no certificate of this operator contradicts it: if it is not the set's, ask another operator, or again in 6 minutes")
	}
	return proofs, nil
}

// archive is a stake.Archive behind an operator's RPC.
type archive struct{ node *client.Client }

func (a archive) Newest(ctx context.Context) (*client.Certificate, error) {
	return a.get(ctx, client.CertificateArgs{})
}

func (a archive) At(ctx context.Context, height uint64) (*client.Certificate, error) {
	return a.get(ctx, client.CertificateArgs{Height: new(hexutil.Uint64(height))})
}

func (a archive) HandOver(ctx context.Context, epoch uint64) (*client.Certificate, error) {
	answer, err := a.ask(ctx, client.CertificateArgs{Since: new(hexutil.Uint64(epoch))})
	if answer == nil || len(answer.HandOvers) == 0 {
		return nil, err
	}
	return &answer.HandOvers[0], nil
}

func (a archive) get(ctx context.Context, args client.CertificateArgs) (*client.Certificate, error) {
	answer, err := a.ask(ctx, args)
	if answer == nil {
		return nil, err
	}
	return &answer.Certificate, nil
}

// ask returns nil for what the node does not have.
func (a archive) ask(ctx context.Context, args client.CertificateArgs) (*client.Certified, error) {
	answer, err := a.node.WaitCertificate(ctx, args)
	if e, ok := errors.AsType[*client.Error](err); ok && e.Data != nil && e.Data.Kind == "missing" {
		return nil, nil
	}
	return answer, err
}
