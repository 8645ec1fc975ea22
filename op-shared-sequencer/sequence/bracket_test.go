package sequence

import (
	"regexp"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// Every run of up to six steps, alone or after a bracket, is judged as a regular expression does.
func TestBracketsHaveOneReading(t *testing.T) {
	kinds := map[rune]Step{
		'a': {Chain: 1, Relay: true, Carrier: true}, 'b': {Chain: 2, Relay: true, Carrier: true}, 'c': {Chain: 3, Relay: true, Carrier: true},
		'A': {Chain: 1, Sync: true}, 'B': {Chain: 2, Sync: true},
	}
	wellFormed := regexp.MustCompile(`^(aAa(b|c|bc|cb)|bBb(a|c|ac|ca)|A|B)*$`)
	var try func(word string, more int)
	try = func(word string, more int) {
		var run []Step
		for _, letter := range word {
			st := kinds[letter]
			st.Bundle, st.Transactions = common.Hash{1}, [][]byte{{1}}
			run = append(run, st)
		}
		if err := checkBrackets(run, protocol.V3); wellFormed.MatchString(word) != (err == nil) {
			t.Fatalf("%s: %v", word, err)
		} else if err == nil && word != "" {
			require.Len(t, BundleOf(run).Items, strings.Count(word, "A")+strings.Count(word, "B"))
			require.ErrorContains(t, checkBrackets(run, protocol.V2), "protocol version 3")
		}
		for letter := range kinds {
			if more > 0 {
				try(word+string(letter), more-1)
			}
		}
	}
	try("", 6)
	try("aAab", 6)
}
