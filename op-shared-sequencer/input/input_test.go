package input

import (
	"encoding/json"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	_ "github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags/sameseed"
)

func TestNumber(t *testing.T) {
	for text, want := range map[string]uint64{
		"901": 901, "0x385": 901, "0X385": 901, `"901"`: 901, `'0x385'`: 901, " 901\r\n": 901, "\ufeff901": 901, "0901": 901, "010": 10, "0": 0,
		"18446744073709551615": math.MaxUint64,
	} {
		got, err := ParseNumber(text)
		require.NoError(t, err, "%q", text)
		require.Equal(t, want, got, "%q", text)
	}
	for text, says := range map[string]string{
		"": "whole number", "0x": "whole number", "-1": "whole number", "901.0": "whole number", "1e3": "whole number", "1,000": "whole number",
		"1_000": "whole number", "ff": "whole number", "18446744073709551616": "too large", "0x10000000000000000": "too large",
	} {
		_, err := ParseNumber(text)
		require.ErrorContains(t, err, says, "%q", text)
	}
	got, err := ParseNumbers(`"901, 0x386,,903,"`)
	require.NoError(t, err)
	require.Equal(t, []uint64{901, 902, 903}, got)
	got, err = ParseNumbers(`"901", '0x386'`)
	require.NoError(t, err)
	require.Equal(t, []uint64{901, 902}, got)
	got, err = ParseNumbers(`"901", "0x386"`)
	require.NoError(t, err)
	require.Equal(t, []uint64{901, 902}, got)
	_, err = ParseNumbers("901;902")
	require.ErrorContains(t, err, "901;902")
}

func TestNumberInJSON(t *testing.T) {
	var got struct {
		A, B, C Number
		D       *Number
	}
	require.NoError(t, json.Unmarshal([]byte(`{"a":901,"b":"901","c":"0x385","d":null}`), &got))
	require.Equal(t, []Number{901, 901, 901}, []Number{got.A, got.B, got.C})
	require.Nil(t, got.D)
	for _, bad := range []string{`true`, `[901]`, `901.5`, `-1`, `""`, `{}`} {
		require.Error(t, json.Unmarshal([]byte(`{"a":`+bad+`}`), &got), bad)
	}
}

const address = "0x5aAeb6053F3E94C9b9A09f33669435E7Ef1BeAed" // EIP-55's first example

func TestAddress(t *testing.T) {
	want := common.HexToAddress(address)
	for _, text := range []string{address, strings.ToLower(address), "0x" + strings.ToUpper(address[2:]), address[2:], ` "` + address + `" `} {
		got, err := ParseAddress(text)
		require.NoError(t, err, text)
		require.Equal(t, want, got, text)
	}
	for text, says := range map[string]string{
		strings.Replace(address, "5aA", "5aa", 1): "wrong checksum", strings.Replace(address, "e", "f", 1): "wrong checksum",
		address[:41]: "40 hex digits", "": "40 hex digits", address + "0": "40 hex digits",
	} {
		_, err := ParseAddress(text)
		require.ErrorContains(t, err, says, "%q", text)
	}
	var members map[Address]Address
	require.NoError(t, json.Unmarshal([]byte(`{"`+address+`":"`+address+`"}`), &members))
	require.Equal(t, map[Address]Address{Address(want): Address(want)}, members)
}

// A character that is mistyped is found, unless all letters have one case.
func TestAddressProperty(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		want := common.BytesToAddress(rapid.SliceOfN(rapid.Byte(), 20, 20).Draw(t, "address"))
		text := want.Hex()
		got, err := ParseAddress(text)
		if err != nil || got != want {
			t.Fatalf("%s: %s, %v", text, got, err)
		}
		at := rapid.IntRange(2, 41).Draw(t, "at")
		flipped := strings.ToLower(text[at : at+1])
		if flipped == text[at:at+1] {
			flipped = strings.ToUpper(flipped)
		}
		other := text[:at] + flipped + text[at+1:]
		digits := other[2:]
		uniform := digits == strings.ToLower(digits) || digits == strings.ToUpper(digits)
		if _, err := ParseAddress(other); (err == nil) != (uniform || other == text) {
			t.Fatalf("%s instead of %s: %v", other, text, err)
		}
	})
}

func TestNumberProperty(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		want := rapid.Uint64().Draw(t, "number")
		form := rapid.SampledFrom([]string{"%d", "%#x", "0X%X", "%020d", `"%d"`, `'%#x'`, " %d\t", "\ufeff%d"}).Draw(t, "form")
		if got, err := ParseNumber(fmt.Sprintf(form, want)); err != nil || got != want {
			t.Fatalf("%q: %d, %v", fmt.Sprintf(form, want), got, err)
		}
	})
}

// encoded is a text as editors save it.
func encoded(text string, big, marked bool) []byte {
	if marked {
		text = "\ufeff" + text
	}
	var out []byte
	for _, u := range utf16.Encode([]rune(text)) {
		if big {
			out = append(out, byte(u>>8), byte(u))
		} else {
			out = append(out, byte(u), byte(u>>8))
		}
	}
	return out
}

func TestText(t *testing.T) {
	for _, text := range []string{`{"a":1}`, "größe", "p", ""} {
		for _, mark := range []string{"", "\ufeff"} {
			got, err := Text([]byte(mark + text))
			require.NoError(t, err)
			require.Equal(t, text, string(got))
		}
	}
	for _, big := range []bool{false, true} {
		for _, marked := range []bool{false, true} {
			_, err := Text(encoded("password\r\n", big, marked))
			require.ErrorIs(t, err, ErrEncoding)
			require.ErrorContains(t, err, "UTF-16")
		}
	}
	for _, wide := range []string{"\xff\xfe\x00\x00{\x00\x00\x00", "{\x00\x00\x00", "\x00\x00\xfe\xff\x00\x00\x00{"} {
		_, err := Text([]byte(wide))
		require.ErrorContains(t, err, "UTF-32")
	}
}

func TestFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(path, []byte("\ufeffabc"), 0o600))
	got, err := File(path, 6)
	require.NoError(t, err)
	require.Equal(t, "abc", string(got))
	_, err = File(path, 5)
	require.ErrorContains(t, err, path+": it is larger than 5 bytes")
	_, err = File(path+"2", 5)
	require.ErrorIs(t, err, os.ErrNotExist)
}

func TestJSON(t *testing.T) {
	type inner struct{ B map[string]int }
	var v struct {
		A []inner
		C any
	}
	require.NoError(t, JSON([]byte(` {"a":[{"b":{"x":1,"y":1}},{"b":null}],"c":{"a":1,"b":[{"a":1}]}} `), &v))
	for text, says := range map[string]string{
		`{"a":[],"a":[]}`: `"a" is there twice`, `{"a":[],"A":[]}`: `"A" is there twice`, `{"c":{"s":1,"ſ":1}}`: `"ſ" is there twice`, `{"a":[{"b":{"0xAB":1,"0xab":2}}]}`: `"0xab" is there twice`,
		"{\"c\":{\n\"a\":1,\n\"a\":1\n}}": `line 3: "a" is there twice`,
		`{"c":[[{"a":1,"a":1}]]}`:         "twice", `{"d":1}`: `unknown field "d"`, `{"a":[{"d":1}]}`: `unknown field "d"`, `{} {}`: "follows", `{}]`: "follows", ``: "it is empty", `{"a":`: "ends in the middle",
	} {
		require.ErrorContains(t, JSON([]byte(text), &v), says, text)
	}
}

// FuzzJSON: what is taken is one JSON value, and again so when it is written anew.
func FuzzJSON(f *testing.F) {
	for _, s := range []string{`{"a":1,"b":[{"c":null}]}`, `{"a":1,"a":2}`, `[]`, `"x"`, `{}{}`, "\ufeff{}", "{\x00}\x00", `{"a":{"b":1,"B":2}}`} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		text, err := Text(data)
		if err != nil {
			return
		}
		var v any
		if JSON(text, &v) != nil {
			return
		}
		require.True(t, json.Valid(text))
		again, err := json.Marshal(v)
		require.NoError(t, err)
		require.NoError(t, JSON(again, &v))
	})
}
