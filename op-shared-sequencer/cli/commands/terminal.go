package commands

import (
	"errors"
	"fmt"
	"os"

	"golang.org/x/term"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/program"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/keyfile"
)

// terminal writes what needs a terminal, and asks for passwords.
type terminal struct {
	*program.Screen
	// ask prompts for a password. It is nil if the input is not a terminal.
	ask func(prompt string) (string, error)
}

func newTerminal(env Env) *terminal {
	t := &terminal{Screen: program.NewScreen(env)}
	if in, ok := env.In.(*os.File); ok && program.IsTerminal(env.In) {
		t.ask = func(prompt string) (string, error) {
			fmt.Fprint(env.Err, prompt)
			text, err := term.ReadPassword(int(in.Fd()))
			fmt.Fprintln(env.Err)
			return string(text), err
		}
	}
	return t
}

// newPassword reads the password for new keys from a file, or asks for it twice.
func (t *terminal) newPassword(file string) (keyfile.Password, error) {
	first, err := t.password(file, "Password for the new keys: ")
	if err != nil || file != "" {
		return first, err
	}
	if first == "" {
		return "", errors.New("the password is empty")
	}
	second, err := t.password("", "Again: ")
	if err != nil {
		return "", err
	}
	if first != second {
		return "", errors.New("the passwords differ")
	}
	return first, nil
}

// password reads the password of existing keys from a file, or asks for it.
func (t *terminal) password(file, prompt string) (keyfile.Password, error) {
	if file != "" {
		return readPassword(file)
	}
	if t.ask == nil {
		return "", usageError("no password: expected --%s, or a terminal to ask for it on", passwordFlag.Name)
	}
	text, err := t.ask(prompt)
	return keyfile.Password(text), err
}

func readPassword(file string) (keyfile.Password, error) {
	p, err := keyfile.ReadPassword(file)
	if err != nil {
		return "", fmt.Errorf("--%s: %w", passwordFlag.Name, err)
	}
	return p, nil
}
