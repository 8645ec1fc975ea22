package intent

import (
	"crypto/ecdsa"
	"errors"
	"fmt"
	"math/big"

	"github.com/ethereum/go-ethereum/crypto"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/strictsig"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

// MaxFee is the most wei that a payer pays for one intent.
type MaxFee *big.Int

// ErrFeeTooHigh says that an intent or a transaction was not signed, because it would cost more than its payer allows.
var ErrFeeTooHigh = errors.New("the fee is too high")

// CheckFee says whether the intent's fee is within a limit. Error: ErrFeeTooHigh.
func (in *Intent) CheckFee(maxFee MaxFee) error {
	switch {
	case maxFee == nil:
		return errors.New("maxFee is nil: expected the most wei that the payer pays")
	case in.Fee != nil && in.Fee.Cmp(maxFee) > 0:
		return fmt.Errorf("%w: the intent costs %s, expected at most %s", ErrFeeTooHigh, input.FormatEther(in.Fee), input.FormatEther(maxFee))
	}
	return nil
}

// Sign adds the user's signature, which lets the calls spend all that the user owns. A payer signs with Sponsor.
func (in *Intent) Sign(key *ecdsa.PrivateKey) error {
	switch signer := crypto.PubkeyToAddress(key.PublicKey); signer {
	case in.User:
		return in.sign(key, &in.Signature)
	case in.Payer:
		return fmt.Errorf("the key is of the intent's payer %s, and Sign is for its user: call Sponsor with a maxFee (changelog of v0.2.0, step 2 for apps)", signer)
	default:
		return fmt.Errorf("signing an intent: the key is of %s, expected its user %s", signer, in.User)
	}
}

// Sponsor adds the payer's signature, which risks at most maxFee. It refuses an intent whose user has that key.
// Error: ErrFeeTooHigh.
func (in *Intent) Sponsor(key *ecdsa.PrivateKey, maxFee MaxFee) error {
	switch signer := crypto.PubkeyToAddress(key.PublicKey); {
	case signer == in.User:
		return fmt.Errorf("the intent names its sponsor %s as the user too, so its calls could spend all that the sponsor owns: refuse it", in.User)
	case signer != in.Payer:
		return fmt.Errorf("sponsoring an intent: the key is of %s, expected its payer %s", signer, in.Payer)
	}
	if err := in.CheckFee(maxFee); err != nil {
		return err
	}
	return in.sign(key, &in.PayerSignature)
}

// sign fills one of the intent's signatures. After an error the intent is as it was.
func (in *Intent) sign(key *ecdsa.PrivateKey, field *[]byte) error {
	named := *in
	named.SetDefaultVersion()
	wire := named.OnWire()
	if err := wire.Check(); err != nil {
		return fmt.Errorf("signing an intent: %w", err)
	}
	signature, err := crypto.Sign(wire.Digest().Bytes(), key)
	if err != nil {
		return fmt.Errorf("signing an intent: %w", err)
	}
	signature[crypto.RecoveryIDOffset] += 27
	in.Version, *field = wire.Version, signature
	return nil
}

// SignedByPayer says whether the payer's key has signed. Only the router can check the signature of a contract.
func (in *Intent) SignedByPayer() bool {
	signature := in.PayerSignature
	if in.Payer == in.User {
		signature = in.Signature
	}
	signer, err := strictsig.Recover(in.Digest(), signature)
	return err == nil && signer == in.Payer
}
