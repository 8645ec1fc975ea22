package program

import (
	"fmt"
	"strings"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/redact"
)

// Exit codes. Scripts depend on them, so they never change.
const (
	ExitOK          = 0
	ExitFailed      = 1 // the command failed or was refused
	ExitUsage       = 2 // the arguments are wrong
	ExitUnreachable = 3 // an operator's RPC does not answer
	ExitDegraded    = 4 // status, drill or audit found a problem
	ExitExpired     = 5 // a bundle expired
	ExitUndone      = 6 // a bundle was executed, and its blocks were replaced
	ExitPending     = 7 // a bundle has not ended
	ExitCancelled   = 8 // a bundle was cancelled, or replaced by another
	ExitRemoved     = 9 // status: the operator was removed from the set
)

const exitCodes = `0  all is well
1  the command failed or was refused, a bundle failed, a configuration has mistakes
2  the arguments are wrong
3  the operator's RPC does not answer
4  degraded: status, drill or audit found a problem, or the failsafe is on
5  a bundle expired
6  a bundle was executed, and its blocks were replaced
7  a bundle has not ended
8  a bundle was cancelled, or replaced by another
9  the operator was removed from the set`

// exitError is an error with the exit code of the process.
type exitError struct {
	code int
	err  error // nil: the output already says what is wrong
}

func (e *exitError) Error() string {
	if e.err == nil {
		return fmt.Sprintf("exit code %d", e.code)
	}
	return e.err.Error()
}

func (e *exitError) Unwrap() error { return e.err }

// Exit gives an error its exit code.
func Exit(code int, err error) error { return &exitError{code, err} }

// ExitWith ends the process with a code, after output that says why.
func ExitWith(code int) error { return &exitError{code: code} }

// UsageError reports a mistake in the arguments.
func UsageError(format string, args ...any) error {
	return &exitError{ExitUsage, fmt.Errorf(format, args...)}
}

// CallError gives the error of an RPC call its exit code. If the operator answered with an error, the
// command failed. All other errors mean that the operator could not be asked.
func CallError(err error) error {
	if err == nil || client.ErrorCode(err) != 0 {
		return err
	}
	return &exitError{ExitUnreachable, err}
}

// OneLine joins the lines of an error, and cuts credentials from its URLs.
func OneLine(err error) string {
	return strings.Join(strings.FieldsFunc(redact.URLs(err.Error()), func(r rune) bool { return r == '\n' }), "; ")
}
