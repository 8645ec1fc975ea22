// Package firstregistry deploys an operator registry of version 1. Sets still follow such registries, but no command makes one.
package firstregistry

import (
	"context"
	"crypto/ecdsa"
	"errors"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/ethclient"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/initcode"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/stake"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/transact"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/keys"
)

// Deploy returns the address of a registry that trusts the signers of a certificate.
func Deploy(ctx context.Context, l1 *ethclient.Client, owner *ecdsa.PrivateKey, c *client.Certificate, terms stake.Terms) (common.Address, error) {
	verifier, verifierErr := initcode.Find("CertificateVerifier")
	registry, registryErr := initcode.Find("OperatorRegistry")
	id, idErr := l1.ChainID(ctx)
	if err := errors.Join(verifierErr, registryErr, idErr); err != nil {
		return common.Address{}, err
	}
	sender := transact.Sender{Chain: l1, ID: id, Key: keys.Local(owner)}
	verifier = verifier.With(c.Signers.Trust(c.Statement.Set).VerifierArgs())
	registry = registry.With(stake.RegistryArgs(sender.Key.Address(), verifier.Address(), terms))
	for _, code := range []initcode.Code{verifier, registry} {
		if _, err := sender.Send(ctx, transact.Call{What: "deploy", To: predeploys.DeterministicDeploymentProxyAddr, Data: code.Calldata()}); err != nil {
			return common.Address{}, err
		}
	}
	return registry.Address(), nil
}
