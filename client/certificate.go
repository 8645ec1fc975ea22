package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

// MaxHandOvers is how many hand-overs an answer has at most. A caller that needs more asks again, since a later epoch.
const MaxHandOvers = 64

// KindPending is the kind of a CodeUnavailable error for a certificate that may exist soon.
const KindPending = "pending"

// CertificateArgs is the param of sharedseq_certificate. It has at most one of Height, Slot, BundleHash and TxHash. With
// none it asks for the newest certificate.
type CertificateArgs struct {
	Height     *hexutil.Uint64 `json:"height,omitempty"`
	Slot       *hexutil.Uint64 `json:"slot,omitempty"` // asks for the height that seals it
	BundleHash *common.Hash    `json:"bundleHash,omitempty"`
	TxHash     *common.Hash    `json:"txHash,omitempty"`
	ChainID    *hexutil.Uint64 `json:"chainId,omitempty"` // of TxHash
	// Since is the epoch that the caller trusts. Without it the answer has no hand-overs.
	Since *hexutil.Uint64 `json:"since,omitempty"`
}

// UnmarshalJSON refuses unknown fields: a misspelt one would ask for the newest certificate.
func (a *CertificateArgs) UnmarshalJSON(data []byte) error {
	var v struct {
		Height     *input.Number `json:"height"`
		Slot       *input.Number `json:"slot"`
		BundleHash *common.Hash  `json:"bundleHash"`
		TxHash     *common.Hash  `json:"txHash"`
		ChainID    *input.Number `json:"chainId"`
		Since      *input.Number `json:"since"`
	}
	if err := input.JSON(data, &v); err != nil {
		return err
	}
	*a = CertificateArgs{(*hexutil.Uint64)(v.Height), (*hexutil.Uint64)(v.Slot), v.BundleHash, v.TxHash, (*hexutil.Uint64)(v.ChainID), (*hexutil.Uint64)(v.Since)}
	return nil
}

// Check says whether the args ask for one thing.
func (a *CertificateArgs) Check() error {
	given := slices.DeleteFunc([]bool{a.Height != nil, a.Slot != nil, a.BundleHash != nil, a.TxHash != nil}, func(set bool) bool { return !set })
	switch {
	case len(given) > 1:
		return errors.New("expected at most one of a height, a slot, a bundle and a transaction")
	case (a.TxHash == nil) != (a.ChainID == nil):
		return errors.New("a transaction and its chain ID go together: expected both or neither")
	case a.BundleHash != nil && *a.BundleHash == (common.Hash{}):
		return errors.New("the bundle's hash is zero")
	}
	return nil
}

// Selects says whether the args ask for a transaction's receipt.
func (a *CertificateArgs) Selects(chain uint64, tx, bundle common.Hash) bool {
	if a.BundleHash != nil {
		return bundle == *a.BundleHash
	}
	return a.TxHash != nil && a.ChainID != nil && tx == *a.TxHash && chain == uint64(*a.ChainID)
}

// Certified is the result of sharedseq_certificate: the node's claim, until Trust.Verify has checked it.
type Certified struct {
	Certificate Certificate    `json:"certificate"`
	HandOvers   []Certificate  `json:"handOvers"` // from the epoch Since on
	Receipts    []ReceiptProof `json:"receipts"`  // of the bundle or the transaction
}

// Verified is what a Certified has proven.
type Verified struct {
	Statement Statement       `json:"statement"`
	Receipts  []ProvenReceipt `json:"receipts"`
	// Trust has the statement's signers. Keep it for later calls: it makes answers shorter, and shuts out retired operators.
	Trust Trust `json:"trust"`
}

// Verify checks an answer, and that it is one to args. Error: ErrUnproven.
func (t Trust) Verify(args CertificateArgs, answer *Certified) (*Verified, error) {
	t, err := t.Follow(answer.HandOvers)
	if err != nil {
		return nil, err
	}
	if err := t.Check(&answer.Certificate); err != nil {
		return nil, err
	}
	s := &answer.Certificate.Statement
	switch {
	case args.Height != nil && s.Height != *args.Height:
		return nil, unproven("the certificate is of height %d, expected %d", s.Height, *args.Height)
	case args.Slot != nil && (s.Slot != *args.Slot || len(s.Blocks) == 0 || s.Blocks[0].State == BlockOpen):
		return nil, unproven("height %d does not seal slot %d", s.Height, *args.Slot)
	case (args.BundleHash != nil || args.TxHash != nil) && len(answer.Receipts) == 0:
		return nil, unproven("the answer has no receipt")
	}
	out := &Verified{Statement: *s, Receipts: []ProvenReceipt{}, Trust: t}
	seen := map[[2]hexutil.Uint64]bool{}
	for i := range answer.Receipts {
		p := &answer.Receipts[i]
		place := [2]hexutil.Uint64{p.ChainID, p.Index}
		if seen[place] || !args.Selects(uint64(p.ChainID), p.TxHash, p.BundleHash) {
			return nil, unproven("the receipt of %s is repeated, or was not asked for", p.TxHash)
		}
		seen[place] = true
		r, err := s.Receipt(p)
		if err != nil {
			return nil, err
		}
		out.Receipts = append(out.Receipts, *r)
	}
	return out, nil
}

// Certificate returns a node's answer unchecked. See VerifiedCertificate.
func (c *Client) Certificate(ctx context.Context, args CertificateArgs) (*Certified, error) {
	return Call[Certified](ctx, c, "certificate", args)
}

// WaitCertificate is Certificate, and asks again while the certificate is pending.
func (c *Client) WaitCertificate(ctx context.Context, args CertificateArgs) (*Certified, error) {
	for delay := c.poll; ; {
		answer, err := c.Certificate(ctx, args)
		e, _ := errors.AsType[*Error](err)
		if ErrorCode(err) == CodeRate {
			delay = min(2*delay, maxPoll)
		} else if e == nil || e.Data == nil || e.Data.Kind != KindPending {
			return answer, err
		}
		select {
		case <-time.After(delay):
		case <-ctx.Done():
			return nil, fmt.Errorf("waiting for a certificate: %w: %w", ctx.Err(), err)
		}
	}
}

// VerifiedCertificate waits for a certificate and checks it, across all changes of the set since the trusted signers. It does not
// rely on the node. Error: ErrUnproven if the node lies, or the trust is of another set.
func (c *Client) VerifiedCertificate(ctx context.Context, trust Trust, args CertificateArgs) (*Verified, error) {
	if err := args.Check(); err != nil {
		return nil, err
	}
	for {
		args.Since = new(trust.Epoch)
		answer, err := c.WaitCertificate(ctx, args)
		if err != nil {
			return nil, err
		}
		if len(answer.HandOvers) < MaxHandOvers {
			return trust.Verify(args, answer)
		}
		if trust, err = trust.Follow(answer.HandOvers); err != nil {
			return nil, err
		}
	}
}
