package input

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"regexp"
	"strings"

	"github.com/ethereum/go-ethereum/common/hexutil"
)

// explain gives an error of encoding/json in the words of who wrote the JSON: which member, what was expected there, and what
// it is. The library names the types of this program.
func explain(err error) error {
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		return fmt.Errorf("%sexpected %s, and not %s", member(wrong.Field), expectation(wrong.Type), found(wrong.Value))
	}
	if errors.Is(err, io.EOF) {
		return errors.New("it is empty: expected JSON")
	}
	if errors.Is(err, io.ErrUnexpectedEOF) {
		return errors.New("it ends in the middle of its JSON value")
	}
	if text, ok := strings.CutPrefix(err.Error(), "json: "); ok { // such as an unknown field
		return errors.New(text)
	}
	if digits := hexLength.FindStringSubmatch(err.Error()); digits != nil {
		return fmt.Errorf("expected 0x and %s hex digits, and not %s", digits[2], digits[1])
	}
	return err
}

// hexLength is what hexutil says of a value of the wrong length.
var hexLength = regexp.MustCompile(`^hex string has length (\d+), want (\d+) for `)

// member is the path to a value, without the names that structs have for others that are embedded in them.
func member(path string) string {
	var names []string
	for name := range strings.SplitSeq(path, ".") {
		if name != "" && !strings.HasPrefix(name, "plain") {
			names = append(names, name)
		}
	}
	if names == nil {
		return ""
	}
	return strings.Join(names, ".") + ": "
}

// expectation is the form in JSON of a type.
func expectation(t reflect.Type) string {
	if t == nil {
		return "another value"
	}
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	switch {
	case t == reflect.TypeFor[hexutil.Bytes]():
		return "0x and two hex digits for each byte"
	case t.Kind() == reflect.Array && t.Elem().Kind() == reflect.Uint8:
		return fmt.Sprintf("0x and %d hex digits", 2*t.Len())
	}
	switch t.Kind() {
	case reflect.Struct, reflect.Map:
		return "an object"
	case reflect.Slice, reflect.Array:
		return "a list"
	case reflect.Bool:
		return "true or false"
	case reflect.String:
		return "a string"
	default:
		return "a number"
	}
}

// found is what the library calls a value that does not fit.
func found(value string) string {
	switch value {
	case "non-string":
		return "another kind of value"
	case "array":
		return "a list"
	case "bool":
		return "true or false"
	case "object":
		return "an object"
	case "hex string without 0x prefix":
		return "a string without 0x"
	case "hex string of odd length":
		return "an odd number of them"
	}
	return "a " + value // a string, a number, a number 1.5
}
