package signertest

import (
	"context"
	"fmt"
	"net"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/cometbft/cometbft/crypto/ed25519"
	"github.com/cometbft/cometbft/libs/protoio"
	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/privval"
	pb "github.com/cometbft/cometbft/proto/tendermint/privval"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/remotekey"
)

// Privval has a new consensus key for a set. It keeps dialling a node's host:port or socket, and answers with CometBFT's own
// handler and sign state. Over TCP it reads only requests of one frame, as tmkms 0.14 does.
func Privval(t testing.TB, set, node string) *Signer {
	key, identity := privval.GenFilePV("", filepath.Join(t.TempDir(), "state")), ed25519.GenPrivKey()
	url, dial := fmt.Sprintf("tcp://%s@%s", p2p.PubKeyToID(identity.PubKey()), node), privval.DialTCPFn(node, 5*time.Second, identity)
	if filepath.IsAbs(node) {
		url, dial = "unix://"+node, privval.DialUnixFn(node)
	}
	s := &Signer{Reference: remotekey.Reference{Signer: remotekey.Privval, URL: url, PublicKey: fmt.Sprintf("%#x", key.Key.PubKey.Bytes())}}
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	ctx := t.Context()
	running.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(pause) {
			if s.is(Down) {
				continue
			}
			if c, err := dial(); err == nil {
				s.answer(ctx, c, set, key)
			}
		}
	})
	return s
}

func (s *Signer) answer(ctx context.Context, c net.Conn, set string, key *privval.FilePV) {
	defer c.Close()
	defer context.AfterFunc(ctx, func() { _ = c.Close() })()
	limit := 1022 // after their length
	if c.RemoteAddr().Network() == "unix" {
		limit = 2 << 20
	}
	for c.SetDeadline(time.Now().Add(10*time.Second)) == nil {
		var request pb.Message
		if _, err := protoio.NewDelimitedReader(c, limit).ReadMsg(&request); err != nil || s.is(Down) {
			return
		}
		if s.is(Forgetful) {
			key.LastSignState.Height = 0
		}
		answer, err := privval.DefaultValidationRequestHandler(key, request, set)
		vote := answer.GetSignedVoteResponse()
		if vote != nil && s.is(Faulty) {
			vote.Vote.ExtensionSignature = nil
		}
		if err == nil && (vote != nil || answer.GetSignedProposalResponse() != nil) {
			s.release(ctx)
		}
		if _, err := protoio.NewDelimitedWriter(c).WriteMsg(&answer); err != nil {
			return
		}
	}
}
