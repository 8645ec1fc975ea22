package abis

import (
	"math/big"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
)

func app(t testing.TB) *Set {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"Shop.sol/Shop.json": `{"abi": [
			{"type": "function", "name": "ofLibrary", "inputs": [{"type": "Book storage"}]},
			{"type": "function", "name": "buy", "inputs": [{"type": "tuple", "components": [{"name": "n", "type": "uint256"}, {"name": "ok", "type": "bool"}]}, {"type": "string[]"}], "outputs": [{"type": "uint256"}]},
			{"type": "function", "name": "get", "outputs": [{"type": "uint256"}]},
			{"type": "error", "name": "SoldOut", "inputs": [{"type": "uint256"}]},
			{"type": "event", "name": "Sold", "inputs": [{"type": "uint256"}, {"type": "string", "indexed": true}, {"type": "bool"}]}]}`,
		"contracts/Other.sol/Other.json":     `{"_format": "hh-sol-artifact-1", "abi": [{"type": "function", "name": "get", "outputs": [{"type": "bool"}]}]}`,
		"contracts/Other.sol/Other.dbg.json": `{"buildInfo": ""}`,
		"bare.json":                          `[{"type": "event", "name": "Sold", "inputs": [{"type": "uint256", "indexed": true}, {"type": "string"}, {"type": "bool", "indexed": true}]}]`,
		"broken.json":                        `{`,
	} {
		require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755))
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	s, err := Read(dir)
	require.NoError(t, err)
	return s
}

// words encodes numbers, and short strings with their lengths.
func words(values ...any) (out hexutil.Bytes) {
	for _, v := range values {
		if text, ok := v.(string); ok {
			out = slices.Concat(out, words(len(text)), common.RightPadBytes([]byte(text), 32))
		} else {
			out = append(out, common.BigToHash(big.NewInt(int64(v.(int)))).Bytes()...)
		}
	}
	return out
}

func encode(signature string, values ...any) hexutil.Bytes {
	return append(crypto.Keccak256([]byte(signature))[:4], words(values...)...)
}

var buy, sold = encode("buy((uint256,bool),string[])", 2, 1, 96, 1, 32, "tea\x1b"), crypto.Keccak256Hash([]byte("Sold(uint256,string,bool)"))

func TestDecode(t *testing.T) {
	soldOut := encode("SoldOut(uint256)", 3)
	hex := "error " + soldOut[:4].String() + " with data 0x03"
	e := &client.Execution{
		Abort: &client.Abort{Data: soldOut, Reason: "too late; reverted: " + hex},
		Hops:  []client.Frame{{Input: encode("get()"), Output: words(1)}, {Input: encode("get()"), Output: words(2)}},
		Calls: []client.Frame{{
			Input: buy, Output: words(7),
			Calls: []client.Frame{{Input: buy[:9], Error: "execution reverted", Output: soldOut, RevertReason: hex}},
			Logs: []client.FrameLog{
				{Topics: []common.Hash{sold, common.MaxHash}, Data: words(5, 0)}, {Topics: []common.Hash{sold, {31: 6}, {31: 1}}, Data: words(32, "tea")}, {Topics: []common.Hash{sold}}, {},
			},
		}},
	}
	app(t).Decode(e)
	f := e.Calls[0]
	require.Equal(t, []string{`buy((2, true), ["tea\x1b"])`, "7", "buy(…)", "SoldOut(3)", "too late; reverted: SoldOut(3)"},
		[]string{f.Function, f.Result, f.Calls[0].Function, f.Calls[0].RevertReason, e.Abort.Reason})
	for i, want := range []string{"Sold(5, " + common.MaxHash.Hex() + ", false)", `Sold(6, "tea", true)`, "", ""} {
		require.Equal(t, want, f.Logs[i].Event)
	}
	require.Empty(t, e.Hops[0].Result, "it may be 1 or true")
	require.Equal(t, "2", e.Hops[1].Result)

	_, err := Read(t.TempDir())
	require.ErrorContains(t, err, "has no ABIs")
	_, err = Read(filepath.Join(t.TempDir(), "out"))
	require.ErrorIs(t, err, os.ErrNotExist)
}

// The signal's data begins with four zeros, which is also a selector of Seaport 1.6.
func TestRouterSignalIsNoFunction(t *testing.T) {
	known := app(t)
	known.functions[[4]byte{}] = known.functions[[4]byte(buy)]
	signal := common.BytesToAddress(crypto.Keccak256([]byte("SyncRouter.want")))
	e := &client.Execution{Calls: []client.Frame{{Type: "STATICCALL", To: signal, Input: words(0, 902)}, {Type: "CALL", Input: words(0, 902)}}}
	known.Decode(e)
	require.Equal(t, []string{"", "buy(…)"}, []string{e.Calls[0].Function, e.Calls[1].Function})

	var tree strings.Builder
	WriteCalls(&tree, e.Calls[:1])
	require.Equal(t, "  └─ the router's signal that it has no result for this call\n", tree.String())
}

func TestConsole(t *testing.T) {
	for want, input := range map[string][]byte{
		"":                encode("log()"),
		"7":               encode("log(uint)", 7),
		"0x6869":          encode("log(bytes)", 32, "hi"),
		"5% of 0xff true": encode("log(string,uint256,uint256,bool)", 128, 5, 255, 1, "%d%% of %x"),
		" [2J %s":         encode("log(string)", 32, "\x1b[2J %s"),
		"0x01020304":      {1, 2, 3, 4},
	} {
		got, ok := Console(&client.Frame{To: common.HexToAddress("0x000000000000000000636F6e736F6c652e6c6f67"), Input: input})
		require.True(t, ok)
		require.Equal(t, want, got)
	}
}

func FuzzDecode(f *testing.F) {
	s := app(f)
	f.Add([]byte(buy), []byte(words(32, "\n")))
	f.Add([]byte(encode("log(string)", 32, "\r")), []byte{})
	f.Fuzz(func(t *testing.T, input, output []byte) {
		logs := []client.FrameLog{{Topics: []common.Hash{sold, {}, {}}, Data: output}}
		calls := []client.Frame{{Input: input, Output: output, Logs: logs}, {To: console, Input: input}}
		s.Decode(&client.Execution{Calls: calls})
		text := calls[0].Function + calls[0].Result + calls[1].Function + logs[0].Event
		require.False(t, strings.ContainsFunc(text, unicode.IsControl), text)
	})
}
