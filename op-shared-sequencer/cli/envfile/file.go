package envfile

import (
	"cmp"
	"slices"
	"strings"
)

// File changes variables, and keeps comments, order and line endings.
type File struct{ entries []entry }

// entry is an assignment, or without a name a comment or a blank line.
type entry struct {
	name, value string
	text        string // as in the file, with its line ending
}

// Names are those of the variables, in the file's order.
func (f *File) Names() (names []string) {
	for _, e := range f.entries {
		if e.name != "" && !slices.Contains(names, e.name) {
			names = append(names, e.name)
		}
	}
	return names
}

// Values has the last assignment of each variable.
func (f *File) Values() map[string]string {
	values := map[string]string{}
	for _, e := range f.entries {
		if e.name != "" {
			values[e.name] = e.value
		}
	}
	return values
}

// Set changes a variable in place, or appends it.
func (f *File) Set(name, value string) {
	text := f.String()
	end := cmp.Or(lineEnd.FindString(text), "\n")
	set := entry{name: name, value: value, text: name + "=" + Quote(value) + end}
	for i, e := range slices.Backward(f.entries) {
		if e.name != name {
			continue
		}
		if e.value != value {
			f.entries[i] = set
		}
		return
	}
	// The last line may lack its ending, or be continued by a backslash.
	if text != "" && (!strings.HasSuffix(text, end) || strings.HasSuffix(text, `\`+end)) {
		f.entries = append(f.entries, entry{text: end})
	}
	f.entries = append(f.entries, set)
}

// Unset removes a variable.
func (f *File) Unset(name string) {
	f.entries = slices.DeleteFunc(f.entries, func(e entry) bool { return e.name == name })
}

func (f *File) String() string {
	var b strings.Builder
	for _, e := range f.entries {
		b.WriteString(e.text)
	}
	return b.String()
}
