package command

import (
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/core/vm/program"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/dev/devtest"
)

func smallOrigin(t *testing.T) *origin { return newOrigin(t, ourChain(t, 10, 1000, 1_750_000_000)) }

func filesIn(t *testing.T, folder string) (all []string) {
	require.NoError(t, filepath.WalkDir(folder, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			all = append(all, path)
		}
		return err
	}))
	return all
}

func TestSecondRunAsksOnlyForTheChainAndTheBlock(t *testing.T) {
	o, folder := smallOrigin(t), t.TempDir()
	t.Setenv("XDG_CACHE_HOME", folder)
	suite := func(from string) *running {
		r := start(t, "--fork", from, "--chains=902")
		fork := r.b
		fork.Write(storing(3, 0))
		deploy(r.a, 10)
		require.EqualValues(t, 11, number(r.a, through(devtest.Forward, devtest.Counter.On(10), nil), "latest"))
		require.EqualValues(t, 1004, slot(fork, 4))
		require.Len(t, fork.Do("eth_getBlockReceipts", hex(o.old, 0)), 2)
		require.NotZero(t, number(fork, devtest.Call(blockHash.Address, words(uint64(o.pinned.Number-5))), "latest"))
		require.ErrorContains(t, fork.Try("eth_call", devtest.Call(devtest.Fail.Address, nil), o.pinned.Number), "execution reverted")
		return r
	}
	suite(o.url + "?features=a,b")
	require.Empty(t, filesIn(t, folder), "the head is not cached")

	named := o.at(o.pinned.Number)
	first := suite(named)
	o.fail(pruned)
	requireBlames(t, o, "missing trie node", first.b.Try("eth_getStorageAt", store.Address, "0x9", "latest"))
	o.fail(nil)
	o.takeAsked()
	second := suite(named)
	require.Equal(t, []string{"eth_chainId", "eth_getBlockByNumber"}, o.takeAsked())
	require.EqualValues(t, 1009, slot(second.b, 9), "a failure is not cached")

	file := filepath.Join(folder, "sharedseq-dev", "forks", "10", o.pinned.Hash.Hex()+".jsonl")
	require.Equal(t, []string{file}, filesIn(t, folder))
	stored, err := os.ReadFile(file)
	require.NoError(t, err)
	require.NotRegexp(t, secret+`|127\.0\.0\.1`, string(stored))

	require.NoError(t, os.WriteFile(file, stored[:len(stored)/2], 0o600))
	suite(named)
	o.takeAsked()
	suite(named)
	require.Len(t, o.takeAsked(), 2, "a file that was cut short fills again")

	o.write(firstUser, storing(4, 7))
	require.EqualValues(t, 7, slot(start(t, "--fork", o.at(o.pinned.Number+1)).a, 4), "another block")

	t.Setenv("XDG_CACHE_HOME", file)
	require.Contains(t, suite(named).failures.take(), "reads are not cached")
}

func TestForkRefusals(t *testing.T) {
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	o := smallOrigin(t)
	refused := func(want string, args ...string) {
		t.Helper()
		err := execute(t.Context(), io.Discard, io.Discard, append([]string{"--port=0"}, args...)...)
		require.ErrorContains(t, err, want)
		require.NotContains(t, err.Error(), secret)
	}
	refused("expected a URL that begins with", "--fork", strings.TrimPrefix(o.url, "http://"))
	refused("URL 2 of 2: expected a URL", "--fork", o.url, "--fork", "https://a b/"+secret)
	refused("expected --fork before each URL", "--fork", o.url, o.url)
	refused("expected --fork before each URL", "--fork", o.url+","+o.url)
	refused("has no block 99999", "--fork", o.at(99_999))
	refused("expected a block's number", "--fork", o.url+"@"+o.pinned.Hash.Hex())
	refused("two origins are of chain 10", "--fork", o.url, "--fork", " "+o.url+"@latest ")
	refused("is not after the origins' blocks", "--fork", o.url, "--timestamp=5")
	refused("connecting to 127.0.0.1", "--fork", "ws"+strings.TrimPrefix(o.url, "http"))

	o.fail(func(w http.ResponseWriter, _ *call) bool {
		http.Error(w, "<pre>Cannot POST /v2/"+secret+"</pre>", http.StatusNotFound)
		return true
	})
	refused("404 Not Found", "--fork", o.url)
	o.fail(nil)

	o.Do("anvil_setCode", predeploys.L1BlockAddr, hexutil.Bytes(program.New().Push(1).Op(vm.PUSH0, vm.MSTORE).Return(0, 32).Bytes()))
	refused("gas token", "--fork", o.url)
}

func TestForkOverWebSocket(t *testing.T) {
	o := smallOrigin(t)
	r := forked(t, "--fork", "ws"+strings.TrimPrefix(o.URL, "http"), "--chains=10")
	require.Len(t, r.Chains, 1)
	require.EqualValues(t, 1003, slot(r.a, 3))
}

func TestForksKeepTheOrderOfTheirFlags(t *testing.T) {
	A, B := smallOrigin(t), newOrigin(t, ourChain(t, 8453, 1000, 1_750_000_000))
	var ids []uint64
	for _, c := range forked(t, "--chains=10,8453,901", "--fork", B.url, "--fork", A.url).Chains {
		ids = append(ids, c.ID)
	}
	require.Equal(t, []uint64{901, 8453, 10}, ids)
}
