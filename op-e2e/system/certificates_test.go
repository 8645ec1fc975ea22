package system

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/program"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/remote"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// certified: the client, the command line and a contract on L1 trust the first operators, and check a bundle that ran
// after the set has changed.
func certified(s *scenario) {
	t, operator := s.t, s.sequencer()
	first, err := operator.WaitCertificate(s.ctx, client.CertificateArgs{})
	require.NoError(t, err)
	trust := first.Certificate.Signers.Trust(first.Certificate.Statement.Set)
	file := filepath.Join(t.TempDir(), "trust.json")
	require.NoError(t, os.WriteFile(file, certificateCommand(t, program.ExitOK, "trust", "--rpc", s.SharedSequencerURL()), 0o600))

	change := operators.Change{
		Kind: operators.SetPower, Expiry: sequence.Slot(s.slotNow() + 600), Operator: operators.Operator{Address: s.Operator(0).Address(), Power: 2},
	}
	require.NoError(t, s.approveBy(trust.Set, change, 0, 3))
	var later client.Trust
	s.until("other signers", func(ctx context.Context) (bool, error) {
		v, err := operator.VerifiedCertificate(ctx, trust, client.CertificateArgs{})
		if err == nil {
			later = v.Trust
		}
		return later.Epoch > trust.Epoch, err
	})

	b, _ := s.bridge(s.user(2), chainA, chainB)
	status := s.runAt(s.Operator(0), b)
	args := client.CertificateArgs{BundleHash: &status.BundleHash, Since: &trust.Epoch}
	v, err := operator.VerifiedCertificate(s.ctx, trust, args)
	require.NoError(t, err)
	require.Equal(t, later, v.Trust)
	require.Len(t, v.Receipts, len(status.Items))
	for _, item := range status.Items {
		one, err := operator.VerifiedCertificate(s.ctx, later, client.CertificateArgs{TxHash: &item.TxHash, ChainID: &item.ChainID})
		require.NoError(t, err)
		require.Contains(t, v.Receipts, one.Receipts[0])
		require.True(t, one.Receipts[0].Success)
		receipt, err := s.engine(uint64(item.ChainID)).TransactionReceipt(s.ctx, item.TxHash)
		require.NoError(t, err)
		require.Len(t, one.Receipts[0].Logs, len(receipt.Logs))
		for i, l := range receipt.Logs {
			require.Equal(t, client.ProvenLog{Address: l.Address, Topics: l.Topics, Data: l.Data}, one.Receipts[0].Logs[i])
		}
		require.Equal(t, s.block(uint64(item.ChainID), uint64(item.BlockNumber)).Hash, v.Statement.Block(uint64(item.ChainID)).Hash)
	}
	for _, by := range []client.CertificateArgs{{Slot: status.Slot}, {Height: &v.Statement.Height}} {
		same, err := operator.VerifiedCertificate(s.ctx, trust, by)
		require.NoError(t, err)
		require.Equal(t, v.Statement, same.Statement)
	}

	verify := []string{"verify", "--rpc", s.SharedSequencerURL(), "--trust", file, "--bundle", status.BundleHash.Hex()}
	require.Contains(t, string(certificateCommand(t, program.ExitOK, verify...)), "after 1 changes of the set")
	certificateCommand(t, program.ExitUsage, append(verify, "--height", "1")...)
	require.NoError(t, os.WriteFile(file, []byte(`{"set": "`+trust.Set.Hex()+`", "epoch": "0x0", "signers": "`+later.Signers.Hex()+`"}`), 0o600))
	require.Contains(t, string(certificateCommand(t, program.ExitFailed, verify...)), "not proven")

	answer, err := operator.Certificate(s.ctx, args)
	require.NoError(t, err)
	require.Len(t, answer.HandOvers, 1)
	_, err = s.VerifyOnL1(s.ctx, s.l1User(2), trust, answer)
	require.NoError(t, err)
}

func certificateCommand(t *testing.T, code int, args ...string) []byte {
	var out bytes.Buffer
	env := program.Env{Out: &out, Err: &out, Getenv: os.Getenv}
	require.Equal(t, code, remote.Run(t.Context(), append([]string{"sharedseq", "certificate"}, args...), env), "%s", &out)
	return out.Bytes()
}
