package cometbft

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	cmtlog "github.com/cometbft/cometbft/libs/log"
	"github.com/ethereum/go-ethereum/log"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/signing"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/keys"
)

// consensusFailure begins the line that CometBFT logs when its consensus goroutine ends
// with a panic. There is no other sign of that: the node still seems to run.
const consensusFailure = "CONSENSUS FAILURE"

// logger writes CometBFT's log to ours, one level lower: CometBFT logs every step of every height
// at Info, and faults of peers at Error.
type logger struct {
	to     log.Logger
	failed func(reason string) // called after a consensus failure
}

var _ cmtlog.Logger = (*logger)(nil)

func (l *logger) Debug(msg string, keyvals ...any) { l.write(log.LevelTrace, msg, keyvals) }
func (l *logger) Info(msg string, keyvals ...any)  { l.write(log.LevelDebug, msg, keyvals) }
func (l *logger) Warn(msg string, keyvals ...any)  { l.write(log.LevelInfo, msg, keyvals) }

func (l *logger) Error(msg string, keyvals ...any) {
	if strings.HasPrefix(msg, consensusFailure) {
		l.to.Error(msg, keyvals...)
		reason := msg
		for i := 0; i+1 < len(keyvals); i += 2 {
			if keyvals[i] == "err" {
				reason = fmt.Sprint(keyvals[i+1])
			}
		}
		l.failed(reason)
		return
	}
	level := log.LevelWarn
	if strings.HasPrefix(msg, "prevote step: state machine rejected") {
		level = log.LevelDebug // ProcessProposal has logged the reason
	}
	if slices.ContainsFunc(keyvals, reported) {
		level = log.LevelDebug
	}
	l.write(level, msg, keyvals)
}

// reported recognises the reasons not to sign that are logged once, and not with each vote.
func reported(value any) bool {
	err, _ := value.(error)
	return errors.Is(err, signing.ErrHeld) || errors.Is(err, keys.ErrAway)
}

func (l *logger) write(level slog.Level, msg string, keyvals []any) {
	if l.to.Enabled(context.Background(), level) {
		l.to.Write(level, msg, keyvals...)
	}
}

func (l *logger) With(keyvals ...any) cmtlog.Logger {
	return &logger{l.to.With(keyvals...), l.failed}
}
