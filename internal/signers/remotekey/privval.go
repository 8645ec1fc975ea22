package remotekey

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"net"
	"net/url"
	"os"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/cometbft/cometbft/crypto"
	"github.com/cometbft/cometbft/crypto/ed25519"
	"github.com/cometbft/cometbft/libs/protoio"
	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/p2p/conn"
	pb "github.com/cometbft/cometbft/proto/tendermint/privval"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/keys"
)

// pingEvery is well below the time after which signers give a silent connection up.
const pingEvery = time.Second

// smallExtension keeps a request within 1,024 bytes.
const smallExtension = 800

// Validator is a consensus key at a signer that dials this node, such as tmkms. CometBFT's own client would have consensus wait
// seconds for each vote while no signer is connected, and checks neither who connects nor what it signs.
type Validator struct {
	PubKey ed25519.PubKey
	// MaxExtension is the longest vote extension that the signer takes.
	MaxExtension int

	network, address string
	peer             string // the signer's node ID or identity key, in hex; empty: any
	timeout          time.Duration
	chainID          string
	stop             func()
	absent, wrong    atomic.Pointer[error] // why there is no connection; what was wrong with the last signature

	mu   sync.Mutex
	conn net.Conn
}

var signerID = regexp.MustCompile(`^([0-9a-fA-F]{40}|[0-9a-fA-F]{64})?$`)

// Validator checks the reference of a consensus key. It opens no port.
func (r *Reference) Validator() (_ *Validator, err error) {
	if r.Signer != Privval {
		return nil, fmt.Errorf("signer %.40q: expected %s for a consensus key", r.Signer, Privval)
	}
	if r.Address != "" || r.TLS != nil {
		return nil, fmt.Errorf("%s takes neither address nor tls: expected url and publicKey", Privval)
	}
	v := &Validator{MaxExtension: smallExtension, stop: func() {}}
	if r.LargeVotes {
		v.MaxExtension = math.MaxInt
	}
	switch u, err := url.Parse(r.URL); {
	case err == nil && u.Scheme == "unix" && u.Host == "" && u.Path != "":
		v.network, v.address = u.Scheme, u.Path
	case err == nil && u.Scheme == "tcp" && u.Port() != "" && u.Path == "" && signerID.MatchString(u.User.String()):
		v.network, v.address, v.peer = u.Scheme, u.Host, strings.ToLower(u.User.String())
	default:
		return nil, errors.New("url: expected where op-node listens for the signer: tcp://[<signer's ID>@]<IP address>:<port>, or unix:///<path>")
	}
	if v.PubKey, err = r.publicKey(); err != nil {
		return nil, err
	}
	if v.timeout, err = r.timeout(); err != nil {
		return nil, err
	}
	v.absent.Store(new(v.away(errors.New("none has connected"))))
	return v, nil
}

func (v *Validator) away(err error) error {
	return fmt.Errorf("%w: %s on %s: %w", keys.ErrAway, Privval, v.address, err)
}

// Listen serves one signer at a time until Close. Signers know this node by its identity.
func (v *Validator) Listen(chainID string, identity crypto.PrivKey) error {
	if v.network == "unix" {
		removeStale(v.address)
	}
	l, err := net.Listen(v.network, v.address)
	if err != nil {
		return fmt.Errorf("listening for the signer of the consensus key: %w", err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var serving sync.WaitGroup
	v.chainID, v.stop = chainID, func() {
		cancel()
		_ = l.Close()
		serving.Wait()
	}
	serving.Go(func() {
		for ctx.Err() == nil {
			if c, err := l.Accept(); err == nil {
				v.serve(ctx, c, identity)
			} else {
				sleep(ctx, retryEvery)
			}
		}
	})
	return nil
}

// removeStale removes a socket that a crash has left.
func removeStale(path string) {
	if info, err := os.Lstat(path); err != nil || info.Mode().Type() != fs.ModeSocket {
		return
	}
	if c, err := net.Dial("unix", path); err == nil {
		_ = c.Close()
	} else if errors.Is(err, syscall.ECONNREFUSED) {
		_ = os.Remove(path)
	}
}

func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

// Close frees the port.
func (v *Validator) Close() { v.stop() }

func (v *Validator) serve(ctx context.Context, raw net.Conn, identity crypto.PrivKey) {
	defer raw.Close()
	defer context.AfterFunc(ctx, func() { _ = raw.Close() })()
	c, err := v.admit(raw, identity)
	if err != nil {
		v.absent.Store(new(v.away(err)))
		return
	}
	v.mu.Lock()
	v.conn = c
	v.absent.Store(nil)
	v.mu.Unlock()
	for err == nil && sleep(ctx, pingEvery) {
		_, err = v.request(&pb.Message{Sum: &pb.Message_PingRequest{PingRequest: &pb.PingRequest{}}})
	}
	if errors.Is(err, os.ErrDeadlineExceeded) { // it may connect and hang again, and the node has to keep up in between
		sleep(ctx, 2*v.timeout)
	}
}

func (v *Validator) admit(c net.Conn, identity crypto.PrivKey) (net.Conn, error) {
	if v.network == "tcp" {
		if err := c.SetDeadline(time.Now().Add(v.timeout)); err != nil {
			return nil, err
		}
		secret, err := conn.MakeSecretConnection(c, identity)
		if err != nil {
			return nil, fmt.Errorf("handshake: %w", err)
		}
		if id := p2p.PubKeyToID(secret.RemotePubKey()); v.peer != "" && v.peer != string(id) && v.peer != hex.EncodeToString(secret.RemotePubKey().Bytes()) {
			return nil, fmt.Errorf("signer %s has connected, expected %s", id, v.peer)
		}
		c = secret
	}
	answer, err := v.exchange(c, &pb.Message{Sum: &pb.Message_PubKeyRequest{PubKeyRequest: &pb.PubKeyRequest{ChainId: v.chainID}}})
	if err == nil {
		err = refusal(answer.GetPubKeyResponse().GetError())
	}
	if err != nil {
		return nil, fmt.Errorf("it does not name its key: is its chain ID %q? (%w)", v.chainID, err)
	}
	if key := answer.GetPubKeyResponse().GetPubKey(); !bytes.Equal(key.GetEd25519(), v.PubKey) {
		return nil, fmt.Errorf("its key is 0x%x, expected 0x%x", key.GetEd25519(), v.PubKey.Bytes())
	}
	return c, nil
}

func refusal(e *pb.RemoteSignerError) error {
	if e == nil {
		return nil
	}
	return fmt.Errorf("it refuses: %.200q", e.Description)
}

func (v *Validator) exchange(c net.Conn, request *pb.Message) (*pb.Message, error) {
	if err := c.SetDeadline(time.Now().Add(v.timeout)); err != nil {
		return nil, err
	}
	if _, err := protoio.NewDelimitedWriter(c).WriteMsg(request); err != nil {
		return nil, err
	}
	answer := new(pb.Message)
	_, err := protoio.NewDelimitedReader(c, request.Size()+maxBytes).ReadMsg(answer)
	return answer, err
}

// request ends the connection after an error, as a late answer would pass for the next one.
func (v *Validator) request(request *pb.Message) (*pb.Message, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if err := v.absent.Load(); err != nil {
		return nil, *err
	}
	answer, err := v.exchange(v.conn, request)
	if err != nil {
		_ = v.conn.Close()
		err = v.away(err)
		v.absent.Store(&err)
	}
	return answer, err
}

// Ready says at once why no signer is connected.
func (v *Validator) Ready() error {
	if err := v.absent.Load(); err != nil {
		return *err
	}
	return nil
}

// Check is Ready, and also says why the signer gives no votes that count.
func (v *Validator) Check() error {
	if err := v.wrong.Load(); err != nil && v.Ready() == nil {
		return *err
	}
	return v.Ready()
}

func (v *Validator) verify(refused *pb.RemoteSignerError, message, signature []byte) error {
	if err := refusal(refused); err != nil {
		return v.away(err)
	}
	if !v.PubKey.VerifySignature(message, signature) {
		return v.away(errors.New("it has signed something else, or with another key"))
	}
	return nil
}

// SignVote takes only signatures and the time from the answer. A signer that is asked again may keep to the first time.
func (v *Validator) SignVote(vote *cmtproto.Vote) error {
	answer, err := v.request(&pb.Message{Sum: &pb.Message_SignVoteRequest{SignVoteRequest: &pb.SignVoteRequest{Vote: vote, ChainId: v.chainID}}})
	if err != nil {
		return err
	}
	got, signed := answer.GetSignedVoteResponse().GetVote(), *vote
	signed.Timestamp, signed.Signature = got.Timestamp, got.Signature
	err = v.verify(answer.GetSignedVoteResponse().GetError(), types.VoteSignBytes(v.chainID, &signed), signed.Signature)
	if err == nil && len(vote.Extension) > 0 { // CometBFT panics without this signature
		signed.ExtensionSignature = got.ExtensionSignature
		if !v.PubKey.VerifySignature(types.VoteExtensionSignBytes(v.chainID, &signed), signed.ExtensionSignature) {
			err = v.away(errors.New("it does not sign vote extensions: tmkms needs sign_extensions = true, and another version than 0.15.0"))
		}
	}
	if err != nil || len(vote.Extension) > 0 { // only a vote with an extension shows that all is well
		v.wrong.Store(&err)
	}
	if err == nil {
		*vote = signed
	}
	return err
}

// SignProposal is as SignVote.
func (v *Validator) SignProposal(proposal *cmtproto.Proposal) error {
	answer, err := v.request(&pb.Message{Sum: &pb.Message_SignProposalRequest{SignProposalRequest: &pb.SignProposalRequest{Proposal: proposal, ChainId: v.chainID}}})
	if err != nil {
		return err
	}
	got, signed := answer.GetSignedProposalResponse().GetProposal(), *proposal
	signed.Timestamp, signed.Signature = got.Timestamp, got.Signature
	if err := v.verify(answer.GetSignedProposalResponse().GetError(), types.ProposalSignBytes(v.chainID, &signed), signed.Signature); err != nil {
		return err
	}
	*proposal = signed
	return nil
}
