// Package vectors lets tests compare the code with the specification's test vectors in spec/vectors.
package vectors

import (
	"encoding/json"
	"flag"
	"math/big"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/stretchr/testify/require"
)

var add = flag.Bool("add-vectors", false, "append new vectors to the files in spec/vectors")

// Vector is an encoding and what follows from it. spec/README.md explains the fields.
type Vector struct {
	Type     string        `json:"type"`
	Name     string        `json:"name"`
	Encoding hexutil.Bytes `json:"encoding"`
	Value    any           `json:"value,omitempty"`
	Given    Values        `json:"given,omitempty"`
	Derived  Values        `json:"derived,omitempty"`
	Breaks   string        `json:"breaks,omitempty"`
}

// Values are byte strings by name.
type Values map[string]hexutil.Bytes

// Load returns the vectors of a file.
func Load(t testing.TB, file string) (all []Vector) {
	t.Helper()
	data, err := os.ReadFile(path(t, file))
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(data, &all))
	return all
}

// First returns the first vector of a type in a file.
func First(t testing.TB, file, kind string) Vector {
	t.Helper()
	all := Load(t, file)
	i := slices.IndexFunc(all, func(v Vector) bool { return v.Type == kind })
	require.GreaterOrEqual(t, i, 0, "%s has no %s", file, kind)
	return all[i]
}

// Require fails unless the code has made exactly the vectors of a file. No flag rewrites an existing vector: released
// nodes depend on it.
func Require(t testing.TB, file string, made []Vector) {
	t.Helper()
	for _, want := range Load(t, file) {
		i := slices.IndexFunc(made, func(v Vector) bool { return v.Type == want.Type && v.Name == want.Name })
		require.GreaterOrEqual(t, i, 0, "%s %q is no longer tested", want.Type, want.Name)
		require.JSONEq(t, marshal(t, want), marshal(t, made[i]), "%s %q has changed: released nodes would disagree", want.Type, want.Name)
	}
	if *add {
		require.NoError(t, os.WriteFile(path(t, file), []byte(marshal(t, made)), 0o644))
	}
	if len(made) != len(Load(t, file)) {
		t.Fatalf("%s lacks vectors: run this test with -args -add-vectors", file)
	}
}

func marshal(t testing.TB, v any) string {
	data, err := json.MarshalIndent(v, "", " ")
	require.NoError(t, err)
	return string(data) + "\n"
}

// path finds a file from the directory of any package.
func path(t testing.TB, file string) string {
	dir, err := os.Getwd()
	require.NoError(t, err)
	for {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return filepath.Join(dir, "spec", "vectors", file)
		}
		require.NotEqual(t, dir, filepath.Dir(dir), "the test runs outside of the checkout")
		dir = filepath.Dir(dir)
	}
}

// Fields returns a structure as a Vector's Value: integers in decimal, strings in hex, and no optional fields that are zero.
func Fields(structure any) any { return fields(reflect.ValueOf(structure)) }

func fields(v reflect.Value) any {
	if n, ok := v.Interface().(*big.Int); ok {
		return n.String()
	}
	switch v = reflect.Indirect(v); v.Kind() {
	case reflect.Invalid:
		return nil
	case reflect.Bool:
		return v.Bool()
	case reflect.String:
		return hexutil.Bytes(v.String())
	case reflect.Struct:
		out := map[string]any{}
		for f, value := range v.Fields() {
			if f.IsExported() && (!strings.Contains(f.Tag.Get("rlp"), "optional") || !value.IsZero()) {
				out[f.Name] = fields(value)
			}
		}
		return out
	case reflect.Slice, reflect.Array:
		if v.Type().Elem().Kind() == reflect.Uint8 {
			out := make(hexutil.Bytes, v.Len())
			reflect.Copy(reflect.ValueOf(out), v)
			return out
		}
		out := make([]any, v.Len())
		for i := range out {
			out[i] = fields(v.Index(i))
		}
		return out
	default:
		return strconv.FormatUint(v.Uint(), 10)
	}
}
