package abis

import (
	"fmt"
	"math/big"
	"regexp"
	"slices"
	"strings"
	"sync"
	"unicode"

	"github.com/ethereum/go-ethereum/accounts/abi"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
)

// console is the address that the libraries of forge and Hardhat call. It has no code.
var console = common.BytesToAddress([]byte("console.log"))

// consoleCalls has the arguments of each overload, by selector.
var consoleCalls = sync.OnceValue(func() map[[4]byte]abi.Arguments {
	overloads := [][]string{{}}
	for i := 0; len(overloads[i]) < 4; i++ {
		for _, kind := range []string{"uint256", "string", "bool", "address"} {
			overloads = append(overloads, append(slices.Clone(overloads[i]), kind))
		}
	}
	overloads = append(overloads, []string{"int256"}, []string{"string", "int256"}, []string{"bytes"})
	for size := range 32 {
		overloads = append(overloads, []string{fmt.Sprint("bytes", size+1)})
	}
	out := map[[4]byte]abi.Arguments{}
	for _, kinds := range overloads {
		args := make(abi.Arguments, len(kinds))
		for i, kind := range kinds {
			args[i].Type, _ = abi.NewType(kind, "", nil) // no error: they are elementary
		}
		signature := "log(" + strings.Join(kinds, ",") + ")"
		for _, s := range []string{signature, strings.ReplaceAll(signature, "int256", "int")} { // as older libraries have it
			out[[4]byte(crypto.Keccak256([]byte(s)))] = args
		}
	}
	return out
})

var placeholder = regexp.MustCompile(`%[sdiox%]`)

// Console returns the printable line of a call of console.log, and false for any other.
func Console(f *client.Frame) (string, bool) {
	if f.To != console || len(f.Input) < 4 {
		return "", false
	}
	args, known := consoleCalls()[[4]byte(f.Input)]
	values, ok := unpack(args, f.Input[4:])
	if !known || !ok {
		return list([]any{f.Input}), true
	}
	next := func(verb string) string {
		if verb == "%%" {
			return "%"
		} else if len(values) == 0 {
			return verb
		}
		v := values[0]
		values = values[1:]
		if text, ok := v.(string); ok {
			return text
		} else if n, ok := v.(*big.Int); ok && verb == "%x" {
			return fmt.Sprintf("%#x", n)
		}
		return literal(v)
	}
	line := placeholder.ReplaceAllStringFunc(next(""), next)
	for len(values) > 0 {
		line += " " + next("")
	}
	return strings.Map(func(c rune) rune {
		if !unicode.IsPrint(c) {
			return ' '
		}
		return c
	}, line), true
}

// ConsoleLines passes on those of a tree that begins on some chain, in their order.
func ConsoleLines(f *client.Frame, chain uint64, take func(chain uint64, line string)) {
	if f.ChainID != nil {
		chain = uint64(*f.ChainID)
	}
	if line, ok := Console(f); ok {
		take(chain, line)
	}
	for i := range f.Calls {
		ConsoleLines(&f.Calls[i], chain, take)
	}
}
