package program

import (
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/term"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/inert"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/overview"
)

// Screen writes what needs a terminal.
type Screen struct {
	out io.Writer
	// Fancy allows colours and redrawing. It is false if the output is not a terminal, or NO_COLOR is set.
	Fancy bool
}

// NewScreen returns the screen of standard output.
func NewScreen(env Env) *Screen {
	return &Screen{env.Out, IsTerminal(inert.Raw(env.Out)) && env.Getenv("NO_COLOR") == "" && env.Getenv("TERM") != "dumb"}
}

// IsTerminal says whether a reader or writer is a terminal.
func IsTerminal(v any) bool {
	f, ok := v.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

func (s *Screen) own(sequence string) string { return inert.Own(s.out, sequence) }

// Style returns the colours of an overview.
func (s *Screen) Style() overview.Style {
	if !s.Fancy {
		return overview.Style{}
	}
	colour := func(code string) func(string) string {
		return func(text string) string { return s.own("\x1b["+code+"m") + text + s.own("\x1b[0m") }
	}
	return overview.Style{Good: colour("32"), Bad: colour("31"), Faint: colour("2")}
}

// Clear empties the screen.
func (s *Screen) Clear() { fmt.Fprint(s.out, s.own("\x1b[2J")) }

// Redraw replaces the text on the screen. It writes once, so that the screen does not flicker.
func (s *Screen) Redraw(text string) error {
	home, clearLine, clearBelow := s.own("\x1b[H"), s.own("\x1b[K"), s.own("\x1b[J")
	_, err := io.WriteString(s.out, home+strings.ReplaceAll(text, "\n", clearLine+"\n")+clearBelow)
	return err
}

// Progress overwrites one line. Without a terminal it writes nothing.
func (s *Screen) Progress(text string) {
	if s.Fancy {
		fmt.Fprint(s.out, s.own("\r\x1b[K")+text)
	}
}
