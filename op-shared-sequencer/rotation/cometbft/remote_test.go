package cometbft

import (
	"crypto/ed25519"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/rlp"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/remotekey"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/remotekey/signertest"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// remote is an operator whose two keys are at signers.
type remote struct {
	*watched
	votes, signs *signertest.Signer
}

func makeRemote(o *operator) *remote {
	r := &remote{watch(o), signertest.Privval(o.t, o.genesis.Set, freeAddresses(o.t, 1)[0]), signertest.Web3Signer(o.t, o.key)}
	r.votes.Reference.Timeout, r.signs.Reference.Timeout = pace.Of(time.Second).String(), pace.Of(time.Second).String()
	o.votesWith(r.votes.Reference)
	watching := o.prepare
	o.prepare = func(m *fakeMachine, cfg *Config) {
		watching(m, cfg)
		key, err := r.signs.Reference.Key()
		require.NoError(o.t, err)
		cfg.OperatorKey, cfg.Operator = nil, key
	}
	return r
}

func (o *operator) votesWith(ref remotekey.Reference) {
	data, err := json.Marshal(ref)
	require.NoError(o.t, err)
	require.NoError(o.t, os.WriteFile(VoteKeyPath(o.dir), data, 0o600))
	o.keys, err = ReadKeys(o.dir)
	require.NoError(o.t, err)
	for i, member := range o.genesis.Operators {
		if member.Address == o.address() {
			o.genesis.Operators[i] = o.member(member.Power)
		}
	}
}

func (c *cluster) configure(change func(*Config)) {
	for _, o := range c.ops {
		before := o.prepare
		o.prepare = func(m *fakeMachine, cfg *Config) {
			if change(cfg); before != nil {
				before(m, cfg)
			}
		}
	}
}

// talkative has more for each vote than tmkms reads.
type talkative struct{ *lane.Lane }

func (talkative) VoteBytes() int { return 1 << 16 }

func (talkative) Vote() (bool, []byte) {
	data, _ := rlp.EncodeToBytes(lane.Vote{Keygen: make([]byte, 2000), Shares: make([]sequence.Opened, 100)})
	return false, data
}

// While a signer is away, also at the start, the set goes on and the operator's node follows. Then it leads again.
func TestSignerAway(t *testing.T) {
	testflags.Long(t)
	t.Parallel()
	c := newCluster(t, 4, 4, atNewest, leisurely)
	o := makeRemote(c.ops[3])
	c.configure(func(cfg *Config) { cfg.Timeouts.Misses = 1000 }) // it need not earn its turns back
	o.votes.Set(signertest.Down)
	o.signs.Set(signertest.Hanging)
	c.start()
	c.advance(5)
	require.Error(t, o.rotation.CheckSigner())
	require.False(t, o.signed())
	for signer, mode := range map[*signertest.Signer]signertest.Mode{o.votes: signertest.Hanging, o.signs: signertest.Down} {
		o.votes.Set(signertest.Up)
		o.signs.Set(signertest.Up)
		o.leads()
		signer.Set(mode)
		c.advance(8)
		signer.Set(signertest.Up)
	}
	o.leads()
	c.noEvidence()
	c.same()
}

// CometBFT asks for each vote once. A set that needs the vote goes on all the same when the signer is back.
func TestSetWaitsForSigner(t *testing.T) {
	t.Parallel()
	for name, options := range map[string][]func(*cluster){"version 1": nil, "newest": {atNewest}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 2, 2, append(options, leisurely)...)
			o := makeRemote(c.ops[0])
			c.start()
			o.leads()
			for _, fault := range []struct {
				of   *signertest.Signer
				mode signertest.Mode
			}{{o.votes, signertest.Hanging}, {o.signs, signertest.Hanging}, {o.votes, signertest.Faulty}} {
				fault.of.Set(fault.mode)
				c.wait("a request fails", func() bool { return o.rotation.CheckSigner() != nil || o.rotation.cfg.Operator.Ready() != nil })
				if fault.mode == signertest.Faulty { // the signer has recorded a vote, and the node has not
					o.stop()
					o.start()
				}
				fault.of.Set(signertest.Up)
				c.advance(3)
			}
			o.leads()
			c.noEvidence()
			c.same()
		})
	}
}

// An operator claims its seat with remote keys. TMKMS=<path> runs this with that program in place of the stand-in.
func TestRemoteJoiner(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 4, 3, atNewest, leisurely)
	c.genesis.Params.Registry = common.Address{0x1e}
	c.timeouts.Propose, c.timeouts.Misses = 2*time.Second, 1000 // a signer takes its time
	o, view := makeRemote(c.ops[3]), new(listed)
	if program := os.Getenv("TMKMS"); program != "" {
		o.votes.Set(signertest.Down)
		o.votesWith(startTmkms(program, o.operator))
	}
	view.set(operators.Entry{Operator: o.member(10), Node: o.keys.NodeID + "@" + o.addr})
	c.configure(func(cfg *Config) { cfg.Registry, cfg.Lane = view, talkative{lane.New(lane.Config{Log: cfg.Log})} })
	c.start()
	o.leads()
	c.ops[0].stop() // now the set needs its votes
	o.stop()
	o.start()
	c.advance(6)
	c.noEvidence()
	c.same()
}

func startTmkms(program string, o *operator) remotekey.Reference {
	t, dir, listen := o.t, o.t.TempDir(), freeAddresses(o.t, 1)[0]
	public, secret, err := ed25519.GenerateKey(nil)
	require.NoError(t, err)
	for name, content := range map[string]string{
		"consensus.key": base64.StdEncoding.EncodeToString(secret.Seed()),
		"identity.key":  base64.StdEncoding.EncodeToString(common.Hash{1}.Bytes()),
		"tmkms.toml": fmt.Sprintf(`chain = [{id = %[1]q, key_format = {type = "hex"}, sign_extensions = true, state_file = "./state.json"}]
providers.softsign = [{chain_ids = [%[1]q], key_type = "consensus", path = "consensus.key"}]
validator = [{chain_id = %[1]q, addr = "tcp://%s@%s", secret_key = "identity.key", protocol_version = "v0.34", reconnect = true}]`, o.genesis.Set, o.keys.NodeID, listen),
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
	}
	cmd := exec.CommandContext(t.Context(), program, "start", "-c", "tmkms.toml")
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, t.Output(), t.Output()
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { cmd.Wait() })
	return remotekey.Reference{Signer: remotekey.Privval, URL: "tcp://" + listen, PublicKey: base64.StdEncoding.EncodeToString(public)}
}
