package anvil

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strings"

	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/signer/core/apitypes"
)

// typedData is a message of EIP-712. go-ethereum's own refuses empty domains and their empty fields, hashes an empty struct's type
// wrongly, and rounds large numbers.
type typedData struct {
	Types       apitypes.Types
	PrimaryType string
	Domain      typedStruct
	Message     typedStruct
}

type typedStruct map[string]json.RawMessage

func (s typedStruct) lacks(field apitypes.Type) bool {
	return s[field.Name] == nil || string(s[field.Name]) == "null"
}

const domainType = "EIP712Domain"

// domainFields are in the order of the standard.
var domainFields = []apitypes.Type{
	{Name: "name", Type: "string"}, {Name: "version", Type: "string"}, {Name: "chainId", Type: "uint256"},
	{Name: "verifyingContract", Type: "address"}, {Name: "salt", Type: "bytes32"},
}

// hash is what an account signs. A domain without a type has that of its fields.
func (d *typedData) hash() ([]byte, error) {
	if d.Types == nil {
		return nil, errors.New("the typed data has no types")
	}
	if len(d.Types[domainType]) == 0 {
		d.Types[domainType] = slices.DeleteFunc(slices.Clone(domainFields), d.Domain.lacks)
	}
	domain, err := d.hashStruct(domainType, d.Domain)
	if err != nil {
		return nil, err
	}
	var message []byte
	if d.PrimaryType != domainType {
		message, err = d.hashStruct(d.PrimaryType, d.Message)
	}
	return crypto.Keccak256([]byte{0x19, 0x01}, domain, message), err
}

func (d *typedData) hashStruct(name string, values typedStruct) ([]byte, error) {
	if d.Types[name] == nil || strings.Contains(name, "[") {
		return nil, fmt.Errorf("the types have no struct %q", name)
	}
	words := [][]byte{d.hashType(name)}
	for _, field := range d.Types[name] {
		if values.lacks(field) {
			return nil, fmt.Errorf("%s.%s is missing", name, field.Name)
		}
		word, err := d.encode(field.Type, values[field.Name])
		if err != nil {
			return nil, fmt.Errorf("%s.%s: %w", name, field.Name, err)
		}
		words = append(words, word)
	}
	return crypto.Keccak256(words...), nil
}

func (d *typedData) hashType(name string) []byte {
	structs := (&apitypes.TypedData{Types: d.Types}).Dependencies(name, nil)
	slices.Sort(structs[1:]) // its own comes first
	var text []byte
	for _, name := range structs {
		var fields []string
		for _, field := range d.Types[name] {
			fields = append(fields, field.Type+" "+field.Name)
		}
		text = fmt.Appendf(text, "%s(%s)", name, strings.Join(fields, ","))
	}
	return crypto.Keccak256(text)
}

// encode returns the word that stands for a value.
func (d *typedData) encode(kind string, value json.RawMessage) ([]byte, error) {
	if i := strings.LastIndex(kind, "["); i >= 0 {
		return d.hashArray(kind[:i], kind[i:], value)
	}
	if d.Types[kind] == nil {
		return encodePrimitive(kind, value)
	}
	var values typedStruct
	if err := json.Unmarshal(value, &values); err != nil {
		return nil, fmt.Errorf("%.80s: expected an object", value)
	}
	return d.hashStruct(kind, values)
}

func (d *typedData) hashArray(kind, brackets string, value json.RawMessage) ([]byte, error) {
	var items []json.RawMessage
	err := json.Unmarshal(value, &items)
	fits := brackets == "[]" || brackets == fmt.Sprintf("[%d]", len(items))
	if err != nil || !fits {
		return nil, fmt.Errorf("%.80s: expected a list of type %s%s", value, kind, brackets)
	}
	words := make([][]byte, len(items))
	for i, item := range items {
		words[i], err = d.encode(kind, item)
		if err != nil {
			return nil, err
		}
	}
	return crypto.Keccak256(words...), nil
}

func encodePrimitive(kind string, text json.RawMessage) ([]byte, error) {
	var value any
	if whole, isWhole := new(big.Int).SetString(string(text), 10); isWhole { // a float64 would round it
		value = whole
	} else if err := json.Unmarshal(text, &value); err != nil {
		return nil, err
	}
	return new(apitypes.TypedData).EncodePrimitiveValue(kind, value, 0)
}
