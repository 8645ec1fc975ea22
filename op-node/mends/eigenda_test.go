package mends

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"path"
	"strconv"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/stretchr/testify/require"

	altda "github.com/ethereum-optimism/optimism/op-alt-da"
	optypes "github.com/ethereum-optimism/optimism/op-core/types"
	"github.com/ethereum-optimism/optimism/op-node/rollup/derive"
	"github.com/ethereum-optimism/optimism/op-service/eth"
	oplog "github.com/ethereum-optimism/optimism/op-service/log"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// inclusionBlock is the L1 block that has the batcher's commitments.
const inclusionBlock = 100

// inbox gives the data of a batcher's transactions.
type inbox []altda.CommitmentData

func (i *inbox) Next(context.Context) (eth.Data, error) {
	if len(*i) == 0 {
		return nil, io.EOF
	}
	next := (*i)[0]
	*i = (*i)[1:]
	return next.TxData(), nil
}

// unchallengedL1 has no receipts.
type unchallengedL1 struct{ derive.L1Fetcher }

func (unchallengedL1) FetchReceipts(context.Context, common.Hash) (eth.BlockInfo, optypes.Receipts, error) {
	return nil, nil, nil
}

// batchesFrom derives with a DA client as op-node makes it.
func batchesFrom(t *testing.T, server http.HandlerFunc, commitments ...altda.CommitmentData) *derive.AltDADataSource {
	serving := httptest.NewServer(server)
	t.Cleanup(serving.Close)
	logger := oplog.FromGeth(testflags.Log(t))
	chain := altda.Config{CommitmentType: commitments[0].CommitmentType(), ChallengeWindow: 10, ResolveWindow: 10}
	da := altda.NewAltDA(logger, altda.CLIConfig{Enabled: true, DAServerURL: serving.URL, VerifyOnRead: true}, chain, &altda.NoopMetrics{})
	posted := inbox(commitments)
	return derive.NewAltDADataSource(logger, &posted, unchallengedL1{}, da, altda.MaxInputSize, eth.L1BlockRef{Number: inclusionBlock})
}

// certificate is a commitment of EigenDA's, whose last byte here is the L1 block that it refers to.
func certificate(referenceBlock byte) altda.CommitmentData {
	return altda.NewGenericCommitment([]byte{0x00, 0x02, referenceBlock})
}

// EigenDA's proxy refuses a certificate that was posted too long after its reference block, but only if it is told when that was.
func TestEigenDADropsLateCertificates(t *testing.T) {
	t.Parallel()
	const recencyWindow = 20
	proxy := func(w http.ResponseWriter, r *http.Request) {
		reference := hexutil.MustDecode(path.Base(r.URL.Path))[3]
		included, _ := strconv.Atoi(r.URL.Query().Get("l1_inclusion_block_number"))
		if included > int(reference)+recencyWindow {
			http.Error(w, `{"StatusCode":2,"Msg":"too late"}`, http.StatusTeapot)
			return
		}
		_, _ = w.Write([]byte{reference})
	}
	const oldest = inclusionBlock - recencyWindow
	source := batchesFrom(t, proxy, certificate(oldest-1), certificate(oldest), certificate(1), certificate(99), certificate(2))
	for _, want := range []byte{oldest, 99} {
		batch, err := source.Next(t.Context())
		require.NoError(t, err)
		require.Equal(t, eth.Data{want}, batch)
	}
	_, err := source.Next(t.Context())
	require.ErrorIs(t, err, io.EOF)
}

// A batch that is skipped without a verdict forks the chain. So any other answer has it asked for again.
func TestOnlyEigenDAsVerdictDropsABatch(t *testing.T) {
	t.Parallel()
	batch := []byte("a batch")
	for name, test := range map[string]struct {
		commitment altda.CommitmentData
		status     int
		body       string
		dropped    bool
	}{
		"the first verdict":      {certificate(1), http.StatusTeapot, `{"StatusCode":1}`, true},
		"the last verdict":       {certificate(1), http.StatusTeapot, `{"StatusCode":4,"Msg":"undecodable"}`, true},
		"an unknown verdict":     {certificate(1), http.StatusTeapot, `{"StatusCode":5}`, false},
		"no verdict":             {certificate(1), http.StatusTeapot, `{}`, false},
		"a verdict that is cut":  {certificate(1), http.StatusTeapot, `{"StatusCode":1`, false},
		"a firewall's page":      {certificate(1), http.StatusTeapot, "I'm a teapot", false},
		"a failure of the proxy": {certificate(1), http.StatusInternalServerError, `{"StatusCode":1}`, false},
		"a Keccak commitment":    {altda.NewKeccak256Commitment(batch), http.StatusTeapot, `{"StatusCode":1}`, false},
	} {
		t.Run(name, func(t *testing.T) {
			answers := make(chan func(http.ResponseWriter), 2)
			answers <- func(w http.ResponseWriter) { http.Error(w, test.body, test.status) }
			answers <- func(w http.ResponseWriter) { _, _ = w.Write(batch) }
			source := batchesFrom(t, func(w http.ResponseWriter, _ *http.Request) { (<-answers)(w) }, test.commitment)
			_, err := source.Next(t.Context())
			if test.dropped {
				require.ErrorIs(t, err, io.EOF)
				return
			}
			require.ErrorIs(t, err, derive.ErrTemporary)
			got, err := source.Next(t.Context())
			require.NoError(t, err)
			require.Equal(t, eth.Data(batch), got)
		})
	}
}
