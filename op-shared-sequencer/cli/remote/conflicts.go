package remote

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/program"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

const maxCertifiedFile = 32 << 20

// conflict is evidence, with the call of the registry that submits it.
type conflict struct {
	client.StatementEvidence
	Calldata hexutil.Bytes `json:"calldata"`
}

func (a *app) compareCertificates(c *cli.Context) error {
	if c.NArg() != 2 {
		return program.UsageError("expected two files, each with a result of sharedseq_certificate")
	}
	var answers [2]client.Certified
	for i := range answers {
		path := c.Args().Get(i)
		data, err := input.File(path, maxCertifiedFile)
		if err == nil {
			err = json.Unmarshal(data, &answers[i])
		}
		if err == nil && len(answers[i].Certificate.Signatures) == 0 {
			err = errors.New("it has no signed certificate")
		}
		if err != nil {
			return program.UsageError("%s: %w: expected a result of sharedseq_certificate", path, err)
		}
	}
	one, other := &answers[0].Certificate, &answers[1].Certificate
	if x, y := &one.Statement, &other.Statement; x.Set != y.Set || x.Height != y.Height {
		return program.UsageError("they are of height %d of set %s and height %d of set %s: expected one height of one set", x.Height, x.Set, y.Height, y.Set)
	}
	found := []conflict{}
	for _, e := range client.Conflicts(one, other) {
		found = append(found, conflict{e, e.SlashCall()})
	}
	err := a.Print(c, found, func(w io.Writer) error {
		for _, f := range found {
			fmt.Fprintf(w, "%s signed both. Send the set's registry a transaction with this data:\n%s\n", f.Signer, f.Calldata)
		}
		_, err := fmt.Fprintf(w, "height %d: %d keys signed two statements\n", one.Statement.Height, len(found))
		return err
	})
	if err == nil && len(found) > 0 {
		return program.ExitWith(program.ExitDegraded)
	}
	return err
}
