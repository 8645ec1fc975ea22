package dryrun

import (
	"bytes"
	"context"

	"github.com/ethereum/go-ethereum/accounts/abi"
	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// signatureGas is what a carrier has for the signatures of contracts.
const signatureGas = 300_000

var (
	isValidSignature = common.FromHex("1626ba7e")
	signatureArgs    = abi.Arguments{{Type: abi.Type{T: abi.FixedBytesTy, Size: common.HashLength}}, {Type: abi.Type{T: abi.BytesTy}}}
)

// Signed says whether a contract accepts a signature of an intent, at the start of its home chain's open block.
func (r *Runner) Signed(ctx context.Context, in *intent.Intent, account common.Address, signature []byte) (accepts bool) {
	_ = r.atOpening(ctx, sequence.ChainID(in.Chains[0]), func(ctx context.Context, session engine.Session) error {
		if accepts = Accepts(ctx, session, in, account, signature); !accepts {
			return engine.ErrSessionClosed // it may be, so the next call gets a new one
		}
		return nil
	})
	return accepts
}

// Accepts asks a contract by ERC-1271.
func Accepts(ctx context.Context, session engine.Session, in *intent.Intent, account common.Address, signature []byte) bool {
	args, err := signatureArgs.Pack(in.Digest(), signature)
	if err != nil {
		return false
	}
	call := engine.Call{From: in.Verifier(), To: account, Data: append(bytes.Clone(isValidSignature), args...), Gas: signatureGas}
	run, err := engine.Probe(ctx, session, call)
	return err == nil && run.Succeeded() && bytes.HasPrefix(run.ReturnData, common.RightPadBytes(isValidSignature, common.HashLength))
}
