package commands

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/remotekey/signertest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/keyfile"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
)

func TestInitWithSigners(t *testing.T) {
	key := newL1Account(t).key
	web3, op, votes := signertest.Web3Signer(t, key), signertest.OpSigner(t, newL1Account(t).key), signertest.Privval(t, "ours", filepath.Join(t.TempDir(), "s"))
	type named = map[string]*signertest.Signer
	dir, genesis := t.TempDir(), filepath.Join(t.TempDir(), "operators.json")
	with := func(signers named) result {
		return initIn(t, dir, "--host", "localhost", "--signers", signertest.File(t, signers))
	}
	with(named{"operator": op}).fails(t, ExitFailed, "expected web3signer")
	with(named{"consensus": web3}).fails(t, ExitFailed, "expected privval")
	with(named{"relayer": votes}).fails(t, ExitFailed, "expected web3signer or op-signer")
	with(named{"p2p-7": op}).fails(t, ExitFailed, "no such key")

	web3.Set(signertest.Down)
	with(named{"operator": web3, "consensus": votes, "relayer": op, "prover": op}).ok(t)
	require.Contains(t, content(t, dir, "card.json"), votes.Reference.PublicKey)
	run(t, "genesis", "--out", genesis, "--set", "ours", "--chains", "10,130", "--operator", fmt.Sprintf("a=%s,%s,1", web3.Reference.Address, votes.Reference.PublicKey)).ok(t)
	run(t, "init", "--dir", dir, "--operators", genesis).ok(t)
	require.NotContains(t, run(t, "init", "--dir", dir).ok(t), "wrote")
	env := accepted(t, dir)
	for _, name := range []string{"OPERATOR", "RELAYER", "PROVER"} {
		_, err := keyfile.Read(env["OP_NODE_SHARED_SEQUENCER_"+name+"_KEY_FILE"], "")
		require.ErrorIs(t, err, keyfile.ErrRemote, name)
	}
	with(named{"relayer": web3}).fails(t, ExitFailed, "edit that file instead")
	file := env["OP_NODE_SHARED_SEQUENCER_OPERATOR_KEY_FILE"]
	require.Contains(t, run(t, "keys", "show", "--data-dir", filepath.Dir(file)).ok(t), "by remote signers")

	g, err := operators.LoadGenesis(genesis)
	require.NoError(t, err)
	s := set{operators.NewSet(g)}
	propose := []string{"operators", "propose", "--rpc", serve(t, s), "--key-file", file, "join", "903"}
	run(t, propose...).fails(t, ExitFailed, "the remote signer does not sign")
	web3.Set(signertest.Up)
	run(t, propose...).ok(t)
	require.Equal(t, crypto.PubkeyToAddress(key.PublicKey), s.Pending()[0].Proposer)
}

// The registry takes a remote operator key's consent, from a holder whose key is remote too.
func TestRegistryWithSigners(t *testing.T) {
	w, erin := newRegistryWorld(t), newJoiner(t)
	require.NoError(t, os.Rename(signertest.Web3Signer(t, erin.key).File(t), erin.KeyFile))
	w.adopt(w.as(w.owner, "deploy", "--bond-per-power", "2").ok(t))
	w.as(w.owner, "allow", erin.hex).ok(t)
	holder := signertest.OpSigner(t, w.holder.key)
	join := erin.flags("--bond", "2", "--key-file", holder.File(t))
	holder.Set(signertest.Down)
	w.run("join", join...).fails(t, ExitFailed, "the remote signer does not sign")
	holder.Set(signertest.Up)
	w.run("join", join...).ok(t)
	require.Regexp(t, `erin +2 ETH +active`, w.run("show").ok(t))
}
