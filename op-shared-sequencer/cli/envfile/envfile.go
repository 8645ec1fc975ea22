// Package envfile reads and writes files of environment variables, as systemd's EnvironmentFile takes them.
package envfile

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

var (
	plain    = regexp.MustCompile(`^[\w@%+=:,./-]*$`)
	variable = regexp.MustCompile(`^[ \t]*([A-Za-z_]\w*)[ \t]*=`)
	comment  = regexp.MustCompile(`^\x{feff}?[ \t]*([#;][^\r\n]*)?(\r\n?|\n|$)`) // or a blank line
	lineEnd  = regexp.MustCompile(`\r\n?|\n`)
	escape   = strings.NewReplacer(`\`, `\\`, `"`, `\"`, `$`, `\$`, "`", "\\`")
)

// Quote writes a value so that systemd and a shell read it as it is.
func Quote(value string) string {
	switch {
	case plain.MatchString(value):
		return value
	case !strings.Contains(value, "'"):
		return "'" + value + "'"
	}
	return `"` + escape.Replace(value) + `"`
}

// Read returns the variables of a file. It refuses lines that systemd would leave out. Errors have no values, which may be
// secrets.
func Read(path string) (map[string]string, error) {
	f, err := Load(path)
	if err != nil {
		return nil, err
	}
	return f.Values(), nil
}

// Load is Read for a file that is to be changed.
func Load(path string) (*File, error) {
	data, err := os.ReadFile(path) // input.File would hide a byte-order mark, which systemd takes for part of a name
	if err != nil {
		return nil, err
	}
	if _, err := input.Text(data); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	f, err := Parse(string(data))
	if err != nil {
		return nil, fmt.Errorf("%s, %w", path, err)
	}
	return f, nil
}

// Parse reads the text of a file.
func Parse(text string) (*File, error) {
	f := new(File)
	for rest := text; rest != ""; {
		e, err := firstEntry(rest)
		if err != nil {
			before := text[:len(text)-len(rest)]
			if strings.HasSuffix(before, "\\\r\n") {
				err = errors.New("a backslash before CRLF does not continue a line: join the lines, or save the file with LF line endings")
			}
			return nil, fmt.Errorf("line %d: %w", len(lineEnd.Split(before, -1)), err)
		}
		f.entries = append(f.entries, e)
		rest = rest[len(e.text):]
	}
	return f, nil
}

func firstEntry(text string) (entry, error) {
	if skipped := comment.FindString(text); skipped != "" {
		return entry{text: skipped}, nil
	}
	if strings.HasPrefix(text, "\ufeff") {
		return entry{}, errors.New("systemd leaves out a variable behind a byte-order mark: save the file without one")
	}
	m := variable.FindStringSubmatch(text)
	if m == nil {
		return entry{}, errors.New(`expected NAME=value, without "export", or a comment after #`)
	}
	value, rest, err := cutValue(text[len(m[0]):])
	if !utf8.ValidString(value) {
		err = input.ErrEncoding
	}
	end := len(text) - len(rest) + len(lineEnd.FindString(rest))
	return entry{name: m[1], value: value, text: text[:end]}, err
}

// cutValue reads parts in quotes, and then the rest of the line, in which quotes and # mean nothing.
func cutValue(s string) (value, rest string, err error) {
	var out []byte
	for s = strings.TrimLeft(s, " \t"); s != "" && (s[0] == '"' || s[0] == '\''); s = strings.TrimLeft(s[1:], " \t") {
		quote := s[0]
		for s = s[1:]; s != "" && s[0] != quote; s = s[1:] {
			if quote == '"' && s[0] == '\\' && len(s) > 1 && strings.IndexByte("\\\"$`\n", s[1]) >= 0 {
				if s = s[1:]; s[0] == '\n' {
					continue
				}
			}
			out = append(out, s[0])
		}
		if s == "" {
			return "", "", fmt.Errorf("%c is not closed", quote)
		}
	}
	end := len(out) // before the spaces at the end
	for ; s != "" && s[0] != '\n' && s[0] != '\r'; s = s[1:] {
		space := s[0] == ' ' || s[0] == '\t'
		if s == `\` {
			return "", "", errors.New("the file ends after a backslash")
		}
		if s[0] == '\\' {
			if s = s[1:]; s[0] == '\n' || s[0] == '\r' {
				continue
			}
		}
		if out = append(out, s[0]); !space {
			end = len(out)
		}
	}
	return string(out[:end]), s, nil
}
