package input

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// FuzzUnique compares unique with the tokens that encoding/json finds.
func FuzzUnique(f *testing.F) {
	for _, s := range []string{
		`{"a":1,"\u0041":2}`, `{"a\\":1,"a\\":2}`, `{"a\"":1,"a":2}`, `{"a":"\\\"}{:","a" : 2}`, `{"a":"\",\"a\":"}`, `{"":1,"":2}`,
		`{"a":{"b":1},"b":[{"a":1},{"a":1}]}`, `{"a":[{}],"a":1}`, `["a","a"]`, `":"`, "{\"\xff\":1,\"\xfe\":2}",
	} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		if !json.Valid(data) {
			return
		}
		d := json.NewDecoder(bytes.NewReader(data))
		d.UseNumber()
		require.Equal(t, repeats(t, d), unique(data) != nil)
	})
}

// repeats says whether the next value has a member twice.
func repeats(t *testing.T, d *json.Decoder) (twice bool) {
	next := func() json.Token {
		token, err := d.Token()
		require.NoError(t, err)
		return token
	}
	open, ok := next().(json.Delim)
	if !ok {
		return false
	}
	seen := map[string]bool{}
	for d.More() {
		if open == '{' {
			name := strings.ToLower(strings.ToUpper(next().(string)))
			twice = twice || seen[name]
			seen[name] = true
		}
		twice = repeats(t, d) || twice
	}
	next()
	return twice
}
