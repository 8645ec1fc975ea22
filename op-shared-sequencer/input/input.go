// Package input reads what people typed and saved: numbers, chain IDs, addresses, and files of
// text and JSON. It accepts a value in all the forms that are usual. It refuses
// everything else with the cause, and ignores nothing silently.
package input

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/ethereum/go-ethereum/common"
)

// ParseNumber reads a whole number, such as a chain ID: 901 or 0x385, also in quotes, which
// files of environment variables keep. Leading zeros do not make it octal.
func ParseNumber(s string) (uint64, error) {
	text, base := Unquote(s), 10
	if hex, ok := cutHex(text); ok {
		text, base = hex, 16
	}
	n, err := strconv.ParseUint(text, base, 64)
	switch {
	case errors.Is(err, strconv.ErrRange):
		return 0, fmt.Errorf("%.80q is too large: expected a number below 2^64", s)
	case err != nil:
		return 0, fmt.Errorf("%.80q: expected a whole number, such as 901 or 0x385", s)
	}
	return n, nil
}

// ParseNumbers reads numbers that are separated by commas. An extra comma is ignored.
func ParseNumbers(s string) ([]uint64, error) {
	var out []uint64
	for part := range strings.SplitSeq(Unquote(s), ",") {
		if strings.TrimSpace(part) == "" {
			continue
		}
		n, err := ParseNumber(part)
		if err != nil {
			return nil, err
		}
		out = append(out, n)
	}
	return out, nil
}

// Number is a number that a person may have written into JSON: 901, "901" or "0x385".
type Number uint64

// UnmarshalJSON leaves the number as it is for null.
func (n *Number) UnmarshalJSON(data []byte) error {
	text := string(data)
	switch {
	case text == "null":
		return nil
	case len(data) > 0 && data[0] == '"':
		if err := json.Unmarshal(data, &text); err != nil {
			return err
		}
	}
	v, err := ParseNumber(text)
	if err == nil {
		*n = Number(v)
	}
	return err
}

// ParseAddress reads an account's address. One in mixed case has a checksum (EIP-55), which has
// to be right.
func ParseAddress(s string) (common.Address, error) {
	text := Unquote(s)
	if !common.IsHexAddress(text) {
		return common.Address{}, fmt.Errorf("address %.80q: expected 0x and 40 hex digits", s)
	}
	address := common.HexToAddress(text)
	digits := text[len(text)-2*common.AddressLength:]
	if digits != strings.ToLower(digits) && digits != strings.ToUpper(digits) && digits != address.Hex()[2:] {
		return common.Address{}, fmt.Errorf("address %s has a wrong checksum: a character of it, or its case, was changed: copy it again", text)
	}
	return address, nil
}

// Address is an address that a person may have written into JSON, as a value or as a member's name.
type Address common.Address

// UnmarshalText reads what ParseAddress does.
func (a *Address) UnmarshalText(text []byte) error {
	address, err := ParseAddress(string(text))
	if err == nil {
		*a = Address(address)
	}
	return err
}

// Unquote removes what may surround a copied value: spaces, a byte-order mark, a pair of
// quotes. Quotes that belong to a list's first and last value are no pair.
func Unquote(s string) string {
	s = strings.TrimSpace(strings.TrimPrefix(strings.TrimSpace(s), mark))
	if len(s) >= 2 && (s[0] == '"' || s[0] == '\'') && strings.IndexByte(s[1:], s[0]) == len(s)-2 {
		s = strings.TrimSpace(s[1 : len(s)-1])
	}
	return s
}

func cutHex(s string) (string, bool) {
	if hex, ok := strings.CutPrefix(s, "0x"); ok {
		return hex, true
	}
	return strings.CutPrefix(s, "0X")
}
