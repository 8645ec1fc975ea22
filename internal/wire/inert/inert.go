// Package inert keeps what contracts and servers say from steering a terminal. Each of our programs prints through a
// [Writer], so no command has to know which of its texts are strangers'.
//
// A control character becomes its escape in JSON, such as \u001b. So a reader sees it, and printed JSON keeps its value.
package inert

import (
	"crypto/rand"
	"fmt"
	"io"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"
)

// Writer escapes all control characters but line feeds and tabs. It is safe for concurrent use.
type Writer struct {
	raw io.Writer
	// hide and reveal carry the program's own sequences past the escaping, under a name that no stranger can guess.
	hide, reveal *strings.Replacer

	mu      sync.Mutex
	partial string // the first bytes of a character whose others have yet to come
}

// NewWriter returns w itself if it is a Writer.
func NewWriter(w io.Writer) io.Writer {
	if _, ok := w.(*Writer); ok || w == nil {
		return w
	}
	name := rand.Text()
	return &Writer{raw: w, hide: strings.NewReplacer("\x1b", name+"e", "\r", name+"r"), reveal: strings.NewReplacer(name+"e", "\x1b", name+"r", "\r")}
}

// Raw returns what a Writer writes to, and any other writer itself.
func Raw(w io.Writer) io.Writer {
	if w, ok := w.(*Writer); ok {
		return w.raw
	}
	return w
}

// Own returns a text that reaches the terminal behind w as the sequence, if a single Write has all of it.
func Own(w io.Writer, sequence string) string {
	if w, ok := w.(*Writer); ok {
		return w.hide.Replace(sequence)
	}
	return sequence
}

func (w *Writer) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	text := w.partial + string(p)
	whole := len(text) - unfinished(text)
	w.partial = text[whole:]
	if _, err := io.WriteString(w.raw, w.reveal.Replace(escape(text[:whole], "\n\t"))); err != nil {
		return 0, err
	}
	return len(p), nil
}

// unfinished returns how many bytes at the end of a text only begin a character.
func unfinished(text string) int {
	for n := 1; n < utf8.UTFMax && n <= len(text); n++ {
		if end := text[len(text)-n:]; utf8.RuneStart(end[0]) && !utf8.FullRuneInString(end) {
			return n
		}
	}
	return 0
}

// Line also escapes line feeds and tabs, for a stranger's text that could pose as another row of a table.
func Line(text string) string { return escape(text, "") }

func escape(text, kept string) string {
	var b strings.Builder
	b.Grow(len(text))
	for _, r := range text { // which replaces the bytes that are no UTF-8
		if steers(r) && !strings.ContainsRune(kept, r) {
			fmt.Fprintf(&b, `\u%04x`, r)
		} else {
			b.WriteRune(r)
		}
	}
	return b.String()
}

// steers includes the characters that break lines or reverse the direction of text.
func steers(r rune) bool {
	return unicode.IsControl(r) || r >= utf8.RuneSelf && unicode.In(r, unicode.Bidi_Control, unicode.Zl, unicode.Zp)
}
