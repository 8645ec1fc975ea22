package input

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
)

// unique refuses an object, in whatever depth, that has a member twice, and names its line: only the last one would
// count. Names that differ in case only are the same, as for encoding/json, and as for addresses.
// Letters such as ſ, which only share a capital with another, are compared by that.
//
// data is valid JSON, so this can skip the strings, which are nearly all of a large request.
func unique(data []byte) error {
	var (
		objects []map[string]bool // that are open, with their names so far
		from    int               // where the last string begins
		to      int
	)
	for i := 0; i < len(data); i++ {
		switch data[i] {
		case '{':
			objects = append(objects, map[string]bool{})
		case '}':
			objects = objects[:len(objects)-1]
		case '"':
			from = i
			i = closingQuote(data, i)
			to = i + 1
		case ':':
			var name string
			if err := json.Unmarshal(data[from:to], &name); err != nil {
				return err
			}
			seen, folded := objects[len(objects)-1], strings.ToLower(strings.ToUpper(name))
			if seen[folded] {
				return fmt.Errorf("line %d: %.80q is there twice", 1+bytes.Count(data[:to], []byte("\n")), name)
			}
			seen[folded] = true
		}
	}
	return nil
}

// closingQuote returns where the string ends that begins at a quote.
func closingQuote(data []byte, at int) int {
	for {
		at += 1 + bytes.IndexByte(data[at+1:], '"')
		backslashes := at - len(bytes.TrimRight(data[:at], `\`))
		if backslashes%2 == 0 {
			return at
		}
	}
}
