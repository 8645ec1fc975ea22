package main

import (
	"context"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
)

// certificate: a contract on L1 checks that the first bundle ran, from the operators' signatures alone.
func (s *show) certificate(ctx context.Context) error {
	if len(s.d.Operators()) == 1 {
		s.say("an operator that is alone signs no certificates: OPERATORS=4 shows one")
		return nil
	}
	operator := s.d.RPC()
	first, err := operator.WaitCertificate(ctx, client.CertificateArgs{})
	if err != nil {
		return err
	}
	trust := first.Certificate.Signers.Trust(first.Certificate.Statement.Set)
	args := client.CertificateArgs{BundleHash: &s.rep.Bundles[0].Hash, Since: &trust.Epoch}
	answer, err := operator.WaitCertificate(ctx, args)
	if err != nil {
		return err
	}
	receipt, err := s.d.VerifyOnL1(ctx, s.user, trust, answer)
	if err != nil {
		return err
	}
	c := &answer.Certificate
	s.say("certificate: %d of %d operators signed height %d; a contract on L1 checked that for %d gas, and that the first bundle's %d transactions succeeded",
		len(c.Signatures), len(c.Signers.Members), c.Statement.Height, receipt.GasUsed, len(answer.Receipts))
	return nil
}
