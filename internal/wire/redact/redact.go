// Package redact keeps credentials in URLs out of logs and errors.
package redact

import (
	"bytes"
	"io"
	"regexp"
	"strings"
)

// A URL ends at a space or a quote, which the log's format may have escaped.
var urlPattern = regexp.MustCompile(`(?i)((?:http|ws)s?://)(?:[^\s"/]*@)?([^\s"\\/?#]*)(?:[^\s"\\]|\\[^"])*`)

// Writer cuts URLs down to scheme, host and port: providers put keys into the user, the path and the query. It works on
// finished lines, as upstream's code and Go's errors have URLs in any field.
type Writer struct{ io.Writer }

func (w Writer) Write(line []byte) (int, error) {
	out := line
	if bytes.Contains(line, []byte("://")) {
		out = urlPattern.ReplaceAll(line, []byte("$1$2"))
	}
	if _, err := w.Writer.Write(out); err != nil {
		return 0, err
	}
	return len(line), nil
}

// URLs does to a text what Writer does.
func URLs(text string) string {
	return urlPattern.ReplaceAllStringFunc(text, func(url string) string {
		bare := strings.TrimRight(url, ":,;.)") // the sentence's punctuation stays
		return urlPattern.ReplaceAllString(bare, "$1$2") + url[len(bare):]
	})
}
