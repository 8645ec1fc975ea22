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
	variable = regexp.MustCompile(`^([A-Za-z_]\w*)[ \t]*=`)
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
	data, err := os.ReadFile(path) // input.File would hide a byte-order mark, which systemd takes for part of a name
	if err != nil {
		return nil, err
	}
	if _, err := input.Text(data); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	text := strings.Replace(string(data), "\ufeff#", "#", 1)
	variables := map[string]string{}
	for rest := text; ; {
		if rest = strings.TrimLeft(rest, " \t\r\n"); rest == "" {
			return variables, nil
		}
		line := 1 + strings.Count(text[:len(text)-len(rest)], "\n")
		switch m := variable.FindStringSubmatch(rest); {
		case rest[0] == '#' || rest[0] == ';':
			_, rest, _ = strings.Cut(rest, "\n")
		case strings.HasPrefix(rest, "\ufeff"):
			err = errors.New("systemd leaves out a variable behind a byte-order mark: save the file without one")
		case m == nil:
			err = errors.New(`expected NAME=value, without "export", or a comment after #`)
		default:
			if variables[m[1]], rest, err = cutValue(rest[len(m[0]):]); !utf8.ValidString(variables[m[1]]) {
				err = input.ErrEncoding
			}
		}
		if err != nil {
			return nil, fmt.Errorf("%s, line %d: %w", path, line, err)
		}
	}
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
		if s[0] == '\\' && len(s) > 1 {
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
