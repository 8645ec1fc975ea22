package rpc

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
)

// What is tested of docs/rpc.md, and of spec/rpc.md, which has the methods that apps do not call themselves:
//
//   methods   each has one section, and each section a method. The manual links to those of the specification
//   examples  params and result of each section are what the method takes and answers
//   fields    each field of params and result is named in the section, or in that of a method
//             that the section names
//   errors    each code, and each kind of an error's data, is in docs/limits.md

func page(t *testing.T, name string) string {
	text, err := os.ReadFile(filepath.Join("..", "..", name))
	require.NoError(t, err)
	return string(text)
}

// sectionsOf returns a page's sections by the names of their methods.
func sectionsOf(text string) map[string]string {
	sections := map[string]string{}
	for _, s := range strings.Split(text, "\n### ")[1:] {
		title, body, _ := strings.Cut(s, "\n")
		if name, ok := strings.CutPrefix(title, Namespace+"_"); ok {
			body, _, _ = strings.Cut(body, "\n## ")
			sections[name] = body
		}
	}
	return sections
}

func TestReferenceMethods(t *testing.T) {
	manual := page(t, "docs/rpc.md")
	sections := sectionsOf(manual)
	for name, body := range sectionsOf(page(t, "spec/rpc.md")) {
		require.NotContains(t, sections, name, "both pages have this section")
		link := "(../spec/rpc.md#" + strings.ToLower(Namespace+"_"+name) + ")"
		require.Contains(t, manual, link, "docs/rpc.md does not list this method")
		sections[name] = body
	}
	api := reflect.TypeFor[*methods]()
	found := map[string]reflect.Method{}
	for i := range api.NumMethod() {
		m := api.Method(i)
		name := strings.ToLower(m.Name[:1]) + m.Name[1:]
		require.Contains(t, sections, name, "neither docs/rpc.md nor spec/rpc.md has this section")
		found[name] = m
	}
	require.Len(t, sections, len(found), "there are sections without a method")

	blocks := regexp.MustCompile("(?s)```json\n(.*?)```")
	named := regexp.MustCompile("`" + Namespace + "_(\\w+)`")
	same := regexp.MustCompile("(Params|Result) as for\\s+`" + Namespace + "_(\\w+)`")
	for name, m := range found {
		t.Run(name, func(t *testing.T) {
			section, params, result := sections[name], paramsOf(m), m.Type.Out(0)
			// A section has an example of the params, if there are any, and one of the result,
			// unless they are those of another method.
			wantParams, wantResult := len(params) > 0, true
			types := append(slices.Clone(params), result) // with fields to explain
			for _, as := range same.FindAllStringSubmatch(section, -1) {
				other, ok := found[as[2]]
				require.True(t, ok, as[0])
				if as[1] == "Params" {
					require.Equal(t, paramsOf(other), params, as[0])
					wantParams, types = false, types[len(params):]
				} else {
					require.Equal(t, other.Type.Out(0), result, as[0])
					wantResult, types = false, types[:len(types)-1]
				}
			}
			examples := blocks.FindAllStringSubmatch(section, -1)
			next := func(what string) string {
				require.NotEmpty(t, examples, "expected an example of the %s, as JSON", what)
				text := examples[0][1]
				examples = examples[1:]
				return text
			}
			if wantParams {
				var raw []json.RawMessage
				require.NoError(t, json.Unmarshal([]byte(next("params")), &raw))
				require.Len(t, raw, len(params), "params")
				for i, p := range raw {
					decode(t, string(p), reflect.New(params[i]))
				}
			}
			if wantResult {
				decode(t, next("result"), reflect.New(result))
			}
			require.Empty(t, examples, "more examples than params and result")

			text := section
			for _, other := range named.FindAllStringSubmatch(section, -1) {
				text += sections[other[1]]
			}
			for _, typ := range types {
				for _, field := range fields(typ, map[reflect.Type]bool{}) {
					require.Regexp(t, fmt.Sprintf("[\"`]%s[\"`]", field), text, "field %s of %s is not explained", field, typ)
				}
			}
		})
	}
}

func paramsOf(m reflect.Method) (out []reflect.Type) {
	for i := 1; i < m.Type.NumIn(); i++ { // after the receiver
		if in := m.Type.In(i); in.Kind() != reflect.Interface { // a context
			out = append(out, in)
		}
	}
	return out
}

// decode reads an example, in which long values are cut off with "…".
func decode(t *testing.T, example string, into reflect.Value) {
	t.Helper()
	var v any
	require.NoError(t, json.Unmarshal([]byte(example), &v), "%s", example)
	whole, err := json.Marshal(fill(v, into.Type()))
	require.NoError(t, err)
	d := json.NewDecoder(bytes.NewReader(whole))
	d.DisallowUnknownFields()
	require.NoError(t, d.Decode(into.Interface()), "%s", example)
}

// fill gives values that are cut off the length that their type has.
func fill(v any, typ reflect.Type) any {
	for typ.Kind() == reflect.Pointer {
		typ = typ.Elem()
	}
	switch v := v.(type) {
	case string:
		short, cut := strings.CutSuffix(v, "…")
		if cut && typ.Kind() == reflect.Array {
			short += strings.Repeat("0", max(0, len("0x")+2*typ.Len()-len(short)))
		}
		return short
	case []any:
		for i := range v {
			if typ.Kind() == reflect.Slice || typ.Kind() == reflect.Array {
				v[i] = fill(v[i], typ.Elem())
			}
		}
	case map[string]any:
		for i := 0; typ.Kind() == reflect.Struct && i < typ.NumField(); i++ {
			name, _, _ := strings.Cut(typ.Field(i).Tag.Get("json"), ",")
			if _, ok := v[name]; ok {
				v[name] = fill(v[name], typ.Field(i).Type)
			}
		}
	}
	return v
}

// fields returns the names of our own types' JSON fields, at all depths.
func fields(typ reflect.Type, seen map[reflect.Type]bool) []string {
	switch {
	case seen[typ]:
		return nil
	case typ.Kind() == reflect.Pointer, typ.Kind() == reflect.Slice, typ.Kind() == reflect.Array:
		return fields(typ.Elem(), seen)
	case typ.Kind() != reflect.Struct, !strings.Contains(typ.PkgPath(), "op-shared-sequencer"):
		return nil
	}
	seen[typ] = true
	var out []string
	for i := range typ.NumField() {
		f := typ.Field(i)
		if name, _, _ := strings.Cut(f.Tag.Get("json"), ","); name != "" && name != "-" {
			out = append(append(out, name), fields(f.Type, seen)...)
		}
	}
	return out
}

func TestReferenceErrors(t *testing.T) {
	text, err := os.ReadFile("../../client/errors.go")
	require.NoError(t, err)
	codes := regexp.MustCompile(`(?m)^\s+Code\w+\s+=\s+(-\d+)`).FindAllStringSubmatch(string(text), -1)
	require.Len(t, codes, len(regexp.MustCompile(`(?m)^\s+Code\w+\s`).FindAllString(string(text), -1)), "every constant is a code")
	require.NotEmpty(t, codes)
	for _, c := range codes {
		require.Contains(t, page(t, "docs/limits.md"), "| "+c[1]+" |")
	}
	for _, err := range []error{
		bundlepool.ErrEmpty, bundlepool.ErrTooManyItems, bundlepool.ErrTooLarge, bundlepool.ErrExpired, bundlepool.ErrTooFarAhead,
		bundlepool.ErrUnknownChain, bundlepool.ErrMalformed, bundlepool.ErrTxType, bundlepool.ErrWrongChain, bundlepool.ErrSignature,
		bundlepool.ErrDuplicate, bundlepool.ErrNonceOrder, bundlepool.ErrGas, bundlepool.ErrRelay, bundlepool.ErrInvalidTx, bundlepool.ErrTerms,
		bundlepool.ErrNonceUsed, bundlepool.ErrEnvelope, bundlepool.ErrEpoch, bundlepool.ErrUnfunded,
	} {
		require.Contains(t, page(t, "docs/limits.md"), "`"+toRPC(&bundlepool.InvalidError{Kind: err}).Data.Kind+"`", "%v", err)
	}
	for _, err := range []error{
		operators.ErrMalformed, operators.ErrNotOperator, operators.ErrDuplicate, operators.ErrEnded, operators.ErrExpiry,
		operators.ErrNotApplicable, operators.ErrLimit,
	} {
		require.Contains(t, page(t, "docs/limits.md"), "`"+toRPC(err).Data.Kind+"`", "%v", err)
	}
}
