package commands

import (
	"math"
	"regexp"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/stretchr/testify/require"
)

func TestSecondRegistry(t *testing.T) {
	w, erin, next := newRegistryWorld(t), newJoiner(t), newJoiner(t)
	w.set.handOver(erin.key)
	w.adoptFirst("32", 1)
	w.as(w.holder, "replace", next.flags(erin.hex)...).fails(t, ExitFailed, "is of version 1, and cannot replace keys")
	w.as(w.owner, "deploy-verifier").fails(t, ExitFailed, "is of version 1")
	w.as(w.owner, "deploy", "--registry-version", "1").fails(t, ExitUsage, "only version 2")
	w.adopt(w.as(w.owner, "deploy", "--bond-per-power", "20").ok(t))
	again := w.as(w.owner, "deploy", "--registry-version", "2", "--bond-per-power", "20").ok(t)
	require.NotContains(t, again, "done:")
	require.Contains(t, again, w.registry)
	require.Regexp(t, "(?s)registry-version=2.*next after a payment", w.run("show").ok(t))

	w.work(0)
	w.as(w.owner, "deploy-verifier").fails(t, ExitFailed, erin.hex+" has no bond")
	w.as(w.owner, "allow", erin.hex).ok(t)
	w.as(w.holder, "join", erin.flags("--bond", "20")...).ok(t)
	verifier := common.HexToAddress(regexp.MustCompile(`verifier is at (0x\w+)`).FindStringSubmatch(w.as(w.owner, "deploy-verifier").ok(t))[1])

	// Each source is divided by itself, and one of a wei is not worth the gas.
	share := regexp.MustCompile(`is at (0x\w+)`).FindStringSubmatch(w.as(w.owner, "share", "--recipient", erin.hex, "--percent", "50").ok(t))[1]
	w.send(common.HexToAddress(share), "4", nil)
	w.send(w.show().Distributor, "1wei", nil)
	for i := range byte(8) { // nor do larger holdings that share nothing hide it
		decoy := regexp.MustCompile(`is at (0x\w+)`).FindStringSubmatch(w.as(w.owner, "share", "--recipient", common.Address{1, i}.Hex(), "--percent", "0").ok(t))[1]
		w.send(common.HexToAddress(decoy), "5", nil)
	}
	require.Contains(t, w.run("show").ok(t), "2 ETH more at fee shares")
	w.as(w.holder, "claim").fails(t, ExitFailed, "a pot of 2 ETH waits until")
	require.NoError(t, w.l1.Advance(oneDay))
	w.work(1)
	require.Regexp(t, "(?s)distribute 2 ETH of source.*pay "+w.holder.address.Hex(), w.as(w.holder, "claim").ok(t))
	require.Equal(t, "1", w.show().Funds.Pot.ToInt().String())

	// While the set stands still, a claim begins the wait after which an old certificate will do.
	require.NoError(t, w.l1.Advance(oneDay))
	w.work(1)
	require.NoError(t, w.l1.Advance(oneDay))
	w.send(common.HexToAddress(share), "4", nil)
	require.Contains(t, w.as(w.holder, "claim").ok(t), "distribute 0.000000000000000001 ETH")
	require.Regexp(t, "(?s)forward 4 ETH.*Nothing is paid yet", w.as(w.holder, "claim").ok(t))

	w.as(w.holder, "replace", next.flags(erin.hex)...).fails(t, ExitFailed, "is not on the allow-list")
	w.as(w.owner, "allow", next.hex).ok(t)
	w.as(w.holder, "replace", next.flags("--name", "finn", erin.hex)...).fails(t, ExitFailed, "expected --name erin")
	w.as(w.owner, "replace", next.flags(erin.hex)...).fails(t, ExitFailed, "send this from "+w.holder.address.Hex())
	w.as(w.holder, "replace", next.flags(erin.hex)...).ok(t)
	require.Regexp(t, "(?s)0 ETH +replaced.*erin +20 ETH +active", w.run("show").ok(t))
	w.work(3)
	w.as(w.holder, "withdraw", erin.hex).fails(t, ExitFailed, "has not removed the operator yet")

	// The old key certifies a height that the set never reaches, and the verifier believes it.
	own := w.set.Registry().Certified.Certificate
	forged := own
	forged.Statement.Height = math.MaxUint64
	forged.Signatures = []hexutil.Bytes{signDigest(forged.Statement.Digest(), erin.key)}
	w.send(verifier, "0", forged.VerifyCall())
	slash := func(calldata []byte) result {
		return w.as(w.owner, "slash", "--yes", "--calldata", write(t, hexutil.Encode(calldata)+"\n"))
	}
	slash([]byte{1, 2, 3}).fails(t, ExitUsage, "whose first argument is a certificate")
	slash(own.VerifyCall()).fails(t, ExitFailed, "no certificate of this operator contradicts it")
	slash(forged.VerifyCall()).fails(t, ExitFailed, "again in 6 minutes")
	w.set.handOver(next.key)
	require.Contains(t, w.as(w.holder, "withdraw", erin.hex).ok(t), "In 14 days at the latest")
	slash(forged.VerifyCall()).ok(t)
	require.Regexp(t, "0 ETH +slashed .*"+next.hex, w.run("show").ok(t))
}

func TestVerifierNeedsABondForAllPower(t *testing.T) {
	w, erin := newRegistryWorld(t), newJoiner(t)
	w.set.handOverWith(2, erin.key)
	w.adopt(w.as(w.owner, "deploy", "--bond-per-power", "20", "--max-power", "2").ok(t))
	w.as(w.owner, "allow", erin.hex).ok(t)
	w.as(w.holder, "join", erin.flags("--bond", "39")...).ok(t)
	w.work(0)
	w.as(w.owner, "deploy-verifier").fails(t, ExitFailed, erin.hex+" has power 2, more than its bond gives")
	w.set.handOver(erin.key)
	w.as(w.owner, "deploy-verifier").ok(t)
}
