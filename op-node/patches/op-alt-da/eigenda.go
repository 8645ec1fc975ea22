package altda

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
)

// EigenDA adds one rule to derivation. The rollup tells its proxy which L1 block has a certificate, and skips the batch if the
// proxy then finds the certificate invalid or too old, or its blob undecodable. A rollup config does not name its DA layer, so
// the rule applies to all generic commitments. Other servers ignore the block, and give no such verdict.

// ErrDropped says that every node of the chain skips this batch.
var ErrDropped = errors.New("the DA server says that the batch is to be dropped")

// The verdicts that EigenDA has defined.
const firstVerdict, lastVerdict = 1, 4

const maxVerdictBytes = 64 << 10

type inclusionBlockKey struct{}

// WithInclusionBlock names the L1 block of the commitment that is asked for. DAStorage.GetInput has no argument for it.
func WithInclusionBlock(ctx context.Context, number uint64) context.Context {
	return context.WithValue(ctx, inclusionBlockKey{}, number)
}

func addInclusionBlock(req *http.Request, comm CommitmentData) {
	number, known := req.Context().Value(inclusionBlockKey{}).(uint64)
	if known && comm.CommitmentType() == GenericCommitmentType {
		req.URL.RawQuery = fmt.Sprint("l1_inclusion_block_number=", number)
	}
}

// readVerdict reads and closes an answer with the status 418. Firewalls use that status too, so only a known verdict is ErrDropped.
func readVerdict(resp *http.Response) error {
	defer resp.Body.Close()
	var verdict struct {
		StatusCode int
		Msg        string
	}
	if err := json.NewDecoder(io.LimitReader(resp.Body, maxVerdictBytes)).Decode(&verdict); err != nil {
		return fmt.Errorf("the DA server answers 418 without a verdict: upgrade EigenDA's proxy, or check what stands before it: %v", err)
	}
	if verdict.StatusCode < firstVerdict || verdict.StatusCode > lastVerdict {
		return fmt.Errorf("the DA server answers 418 with the unknown verdict %d (%.200q): upgrade op-node", verdict.StatusCode, verdict.Msg)
	}
	return fmt.Errorf("%w: verdict %d (%.200q)", ErrDropped, verdict.StatusCode, verdict.Msg)
}
