package input

import (
	"fmt"
	"math/big"
	"regexp"
	"strings"
)

var (
	amountForm = regexp.MustCompile(`^(\d{1,40}(?:\.\d{1,40})?|\.\d{1,40}) ?(eth|ether|gwei|wei)?$`)
	weiPerUnit = map[string]int64{"": 1e18, "eth": 1e18, "ether": 1e18, "gwei": 1e9, "wei": 1}
)

// ParseEther reads an amount, and returns it in wei: 32, 0.5eth, 20 gwei or 7wei. Without a unit it is ether.
func ParseEther(s string) (*big.Int, error) {
	m := amountForm.FindStringSubmatch(strings.ToLower(Unquote(s)))
	if m == nil {
		return nil, fmt.Errorf("%.80q: expected an amount, such as 32, 0.5eth or 20gwei", s)
	}
	wei, _ := new(big.Rat).SetString(m[1])
	if !wei.Mul(wei, big.NewRat(weiPerUnit[m[2]], 1)).IsInt() {
		return nil, fmt.Errorf("%.80q has a fraction of a wei: expected fewer digits", s)
	}
	return wei.Num(), nil
}

// FormatEther writes an amount of wei in full, as ParseEther reads it.
func FormatEther(wei *big.Int) string {
	text := new(big.Rat).SetFrac(wei, big.NewInt(1e18)).FloatString(18)
	return strings.TrimSuffix(strings.TrimRight(text, "0"), ".") + " ETH"
}
