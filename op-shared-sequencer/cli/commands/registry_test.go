package commands

import (
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
)

const oneDay = 24 * time.Hour

func deadURL() string {
	gone := httptest.NewServer(nil)
	gone.Close()
	return gone.URL
}

func TestRegistryOperatorJoinsIsPaidAndLeaves(t *testing.T) {
	w, erin, founder := newRegistryWorld(t), newJoiner(t), newL1Account(t)
	w.run("show").fails(t, ExitFailed, "the set has adopted no registry")
	w.adoptFirst("2", 3)

	w.as(w.holder, "join", erin.flags("--bond", "2")...).fails(t, ExitFailed, "is not on the allow-list")
	w.as(w.holder, "allow", erin.hex).fails(t, ExitFailed, w.holder.address.Hex()+" does not own the registry")
	w.as(w.owner, "allow", erin.hex).ok(t)
	w.as(w.holder, "join", erin.flags("--bond", "0.5eth")...).fails(t, ExitFailed, "expected at least 2 ETH")
	w.as(w.holder, "join", erin.flags("--bond", "500")...).fails(t, ExitFailed, "too little ether")
	w.as(w.holder, "join", erin.flags("--bond", "2", "--registry", founder.address.Hex())...).fails(t, ExitFailed, "found no registry")
	w.as(w.holder, "update", "--add", "1", erin.hex).fails(t, ExitFailed, "has no bond")
	w.as(w.holder, "join", erin.flags("--bond", "2")...).ok(t)
	w.as(w.holder, "join", erin.flags("--bond", "2")...).fails(t, ExitFailed, "the operator is active")
	require.Contains(t, w.as(w.holder, "update", "--endpoint", "new.example:1", erin.hex).ok(t), erin.NodeID+"@new.example:1")
	require.Regexp(t, "(?s)@new.example:1.*above 6 ETH gives no more power", w.as(w.holder, "update", "--add", "5", erin.hex).ok(t))
	require.Regexp(t, `erin +7 ETH +active +0 ETH +`+w.holder.address.Hex(), w.run("show").ok(t))

	w.set.handOver(founder.key)
	w.set.handOver(founder.key, erin.key)
	w.work(3)
	w.as(w.holder, "claim").fails(t, ExitFailed, "the pot is empty")
	w.send(w.show().Distributor, "3", nil)
	w.as(w.holder, "claim").fails(t, ExitFailed, "the pot of 3 ETH waits until")
	require.NoError(t, w.l1.Advance(oneDay))
	w.work(3)
	before := w.head().Number
	w.as(w.owner, "claim").fails(t, ExitFailed, "nothing is owed to "+w.owner.address.Hex())
	require.Equal(t, before, w.head().Number, "the last call fails, so none is sent")
	require.Regexp(t, "(?s)epoch 0.*epoch 1.*distribute.*pay "+w.holder.address.Hex(), w.as(w.holder, "claim").ok(t))
	w.send(w.show().Distributor, "1", nil)
	w.as(w.owner, "claim", "--payee", founder.address.Hex(), "--registry", w.registry, "--rpc", deadURL()).ok(t)
	require.Equal(t, "1.5 ETH", w.balance(founder.address))
	require.Equal(t, "1 ETH", w.balance(w.show().Distributor))

	w.as(w.holder, "withdraw", erin.hex).fails(t, ExitFailed, "is active")
	w.as(w.owner, "leave", erin.hex).fails(t, ExitFailed, "send this from "+w.holder.address.Hex())
	w.as(w.holder, "leave", erin.hex).ok(t)
	w.work(4)
	w.as(w.holder, "withdraw", erin.hex).fails(t, ExitFailed, "the set has not removed the operator yet")
	w.set.handOver(founder.key)
	w.l1.Lack("eth_simulateV1")
	require.Regexp(t, "(?s)epoch 2.*confirm the exit.*again in 14 days", w.as(w.holder, "withdraw", erin.hex).ok(t))
	due := time.Unix(int64(w.head().Time), 0).Add(14 * oneDay).UTC().Format(time.DateTime)
	w.as(w.holder, "withdraw", erin.hex).fails(t, ExitFailed, "wait until "+due)
	require.Contains(t, w.run("show").ok(t), "leaving, free from "+due)
	require.NoError(t, w.l1.Advance(14*oneDay))
	to := common.Address{0x70}
	w.as(w.holder, "withdraw", "--to", to.Hex(), erin.hex).ok(t)
	require.Equal(t, "7 ETH", w.balance(to))
	w.as(w.holder, "withdraw", erin.hex).fails(t, ExitFailed, "has withdrawn")
	require.NotContains(t, w.run("show").ok(t), "erin")
}

func TestRegistryWithASafe(t *testing.T) {
	w, erin := newRegistryWorld(t), newJoiner(t)
	w.adopt(w.asSafe("deploy"))
	require.Equal(t, safeAddress, w.show().Owner)
	w.run("deploy", "--safe", safeAddress.Hex()).fails(t, ExitFailed, "nothing to do")
	w.asSafe("allow", erin.hex)

	// The consent takes L1's URL and the endpoint from the settings on the operator's machine.
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "op-node.env"), []byte("OP_SUPERNODE_L1_ETH_RPC="+w.l1.URL), 0o600))
	card := fmt.Sprintf(`{"address": %q, "consensusKey": %q, "peer": "%s@card.example:1"}`, erin.hex, erin.ConsensusKey, erin.NodeID)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "card.json"), []byte(card), 0o600))
	consent := run(t, "registry", "consent", "--dir", dir, "--registry", w.registry, "--data-dir", erin.dir, "--name", "erin", "--holder", safeAddress.Hex()).ok(t)
	require.Contains(t, consent, erin.ConsensusKey.String())
	w.as(w.holder, "join", "--bond", "32", "--consent", write(t, consent)).fails(t, ExitFailed, "is for holder "+safeAddress.Hex())
	stolen := strings.Replace(consent, strings.ToLower(safeAddress.Hex()), w.holder.address.Hex(), 1)
	w.as(w.holder, "join", "--bond", "32", "--consent", write(t, stolen)).fails(t, ExitFailed, "has not signed this consent")
	require.Contains(t, w.asSafe("join", "--bond", "32", "--consent", write(t, consent)), erin.NodeID+"@card.example:1")
	w.asSafe("update", "--add", "1", erin.hex)
	require.Equal(t, "67 ETH", w.balance(safeAddress))

	config := configAddress.Hex()
	w.as(w.owner, "opt-in", "901").fails(t, ExitFailed, "see `registry list-chain`")
	w.as(w.owner, "list-chain", "902", config).fails(t, ExitFailed, "is the SystemConfig of chain 901")
	w.as(w.owner, "list-chain", "901", erin.hex).fails(t, ExitFailed, "expected the chain's SystemConfig")
	w.run("list-chain", "--safe", safeAddress.Hex(), "901", config).fails(t, ExitUsage, "Add --yes")
	w.asSafe("list-chain", "--yes", "901", config)
	w.as(w.owner, "list-chain", "901", config).fails(t, ExitFailed, "listed already")
	w.as(w.owner, "opt-in", "901").fails(t, ExitFailed, "send this from "+safeAddress.Hex())
	w.asSafe("opt-in", "901")
	require.Equal(t, map[uint64]bool{901: true}, w.show().Chains)
	w.as(w.owner, "list-chain", "--yes", "901", successorAddress.Hex()).fails(t, ExitFailed, "send this from "+safeAddress.Hex())
	w.asSafe("list-chain", "--yes", "901", successorAddress.Hex())
	require.Contains(t, w.as(w.holder, "opt-out", "901").ok(t), "cross-safe heads of all other chains")
	require.Equal(t, map[uint64]bool{901: false}, w.show().Chains)

	treasury := common.Address{0x7e}
	shareAt := regexp.MustCompile(`is at (0x\w+)`)
	other := shareAt.FindStringSubmatch(w.as(w.owner, "share", "--recipient", treasury.Hex(), "--percent", "50").ok(t))[1]
	share := shareAt.FindStringSubmatch(w.asSafe("share", "--recipient", treasury.Hex(), "--percent", "12.5"))[1]
	require.NotEqual(t, other, share)
	require.Regexp(t, "^The fee share is at "+share, w.as(w.owner, "share", "--recipient", treasury.Hex(), "--percent", "12.50%").ok(t))
	w.send(common.HexToAddress(share), "8", nil)
	w.asSafe("claim", "--payee", treasury.Hex())
	require.Equal(t, "7 ETH", w.balance(treasury))
	require.NoError(t, w.l1.Advance(oneDay))
	w.set.handOver(erin.key)
	w.work(4)
	w.l1.Lack("eth_simulateV1")
	require.Contains(t, w.asSafe("claim", "--to", treasury.Hex()), "not simulated")
	require.Equal(t, "8 ETH", w.balance(treasury))

	// A dead set keeps no bond.
	w.run("disallow", "--safe", safeAddress.Hex(), erin.hex).fails(t, ExitUsage, "loses its seat")
	w.asSafe("disallow", "--yes", erin.hex)
	require.Equal(t, client.BondLeaving, w.show().Funds.Accounts[0].Status)
	dead := []string{"--registry", w.registry, "--rpc", deadURL(), erin.hex}
	w.as(w.owner, "withdraw", dead...).fails(t, ExitUnreachable, "without a certified exit, the bond is free from")
	require.NoError(t, w.l1.Advance(60*oneDay))
	w.asSafe("withdraw", dead...)
	require.Equal(t, "100 ETH", w.balance(safeAddress))

	w.run("open", "--safe", safeAddress.Hex()).fails(t, ExitUsage, "cannot be undone")
	w.asSafe("open", "--yes")
	require.True(t, w.show().Open)
	w.run("allow", "--safe", safeAddress.Hex(), erin.hex).fails(t, ExitFailed, "open to anybody")
	w.run("share", "--safe", erin.hex, "--recipient", erin.hex, "--percent", "1").fails(t, ExitUsage, "expected a Safe that is deployed")

	// A registry that trusts other signers must not pass for the set's.
	require.Empty(t, w.show().Unverified)
	w.set.change(func() { w.set.signers.Members[0].Power++ })
	require.Contains(t, w.run("show").ok(t), "NOT known to follow")
}

func TestRegistrySlashAndRevoke(t *testing.T) {
	w, erin, finn := newRegistryWorld(t), newJoiner(t), newJoiner(t)
	w.adopt(w.as(w.owner, "deploy", "--bond-per-power", "20").ok(t))
	w.as(w.owner, "open", "--yes").ok(t)
	w.as(w.holder, "join", erin.flags("--bond", "20")...).ok(t)
	w.as(w.holder, "join", finn.flags("--bond", "40")...).ok(t)
	w.send(finn.Address, "1", nil)
	w.run("revoke", "--key-file", finn.KeyFile, w.holder.address.Hex()).fails(t, ExitUsage, "can never bond")
	w.run("revoke", "--key-file", finn.KeyFile, "--yes", w.holder.address.Hex()).ok(t)
	require.Regexp(t, "40 ETH +leaving", w.run("show").ok(t))

	w.as(w.owner, "slash", "--yes").fails(t, ExitFailed, "no evidence")
	twice := client.SubblockEvidence{Leader: erin.Address, Height: 7, Hashes: [2]common.Hash{{1}, {2}}}
	for i, hash := range twice.Hashes {
		twice.Signatures[i] = signDigest(operators.SubblockDigest(certifyingSetID, 7, twice.View, hash), erin.key)
	}
	w.set.change(func() { w.set.evidence.Subblocks = []client.SubblockEvidence{twice, twice} })
	w.as(w.owner, "slash").fails(t, ExitUsage, erin.hex+" loses 20 ETH")
	w.asSafe("slash", "--yes")
	require.Equal(t, "101 ETH", w.balance(safeAddress))
	w.as(w.owner, "slash", "--yes").fails(t, ExitFailed, "no evidence")
	w.as(w.holder, "withdraw", erin.hex).fails(t, ExitFailed, "was slashed")

	w.set.handOver(finn.key)
	first := w.set.Registry().Certified.Certificate
	w.work(1)
	conflicts := client.Conflicts(&first, &w.set.Registry().Certified.Certificate)
	file := func() string {
		data, err := json.Marshal(map[string]any{"statements": conflicts})
		require.NoError(t, err)
		return write(t, string(data))
	}
	good := file()
	conflicts[0].Height++
	w.as(w.owner, "slash", "--yes", "--evidence", file()).fails(t, ExitFailed, "expected one operator of this set")
	w.as(w.owner, "slash", "--yes", "--evidence", good).ok(t)
	require.Regexp(t, "(?s)0 ETH +slashed.*0 ETH +slashed", w.run("show").ok(t))
}

func TestRegistryArguments(t *testing.T) {
	key, erin := newL1Account(t).file, newJoiner(t)
	for want, args := range map[string][]string{
		"--l1: missing":               {"open"},
		"--l1: expected http":         {"open", "--l1", "localhost"},
		"one of --key-file and":       {"open", "--safe", erin.hex},
		"all flags first":             {"leave", erin.hex, "--yes"},
		"operator: address":           {"leave", "erin"},
		"--to: the address is zero":   {"withdraw", "--to", common.Address{}.Hex(), erin.hex},
		"expected a chain ID":         {"opt-in", "0"},
		"nothing to change":           {"update", erin.hex},
		"expected an amount":          {"join", "--bond", "1,5"},
		"more than all ether":         {"join", "--bond", "32000000000000000000"},
		"--data-dir: missing":         {"join", "--bond", "1"},
		"--endpoint":                  {"join", "--bond", "1", "--data-dir", erin.dir},
		"--name: ":                    append([]string{"join"}, erin.flags("--bond", "1", "--name", "e rin")...),
		"are both set":                append([]string{"join"}, erin.flags("--bond", "1", "--consent", key)...),
		"output of `registry consent": {"join", "--bond", "1", "--consent", key},
		"expected 0 to 100":           {"share", "--recipient", erin.hex, "--percent", "100.01"},
		"--max-power":                 {"deploy", "--max-power", "65536"},
		"--bond-per-power":            {"deploy", "--bond-per-power", "0"},
		"a time such as 14d":          {"deploy", "--unbonding-delay", "2 weeks"},
		"whole seconds":               {"deploy", "--pay-period", "1500ms"},
		"at least --unbonding-delay":  {"deploy", "--exit-timeout", "13d"},
		"--artifacts":                 {"deploy", "--artifacts", t.TempDir()},
	} {
		run(t, append([]string{"registry", args[0], "--key-file", key}, args[1:]...)...).fails(t, ExitUsage, want)
	}
	r := run(t, "registry", "show", "--l1", deadURL()+"/secret")
	r.fails(t, ExitFailed, "--l1 does not answer")
	require.NotContains(t, r.err, "secret")
}
