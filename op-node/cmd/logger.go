package main

import (
	"bytes"
	"io"
	"regexp"

	"github.com/ethereum/go-ethereum/log"
	"github.com/urfave/cli/v2"

	oplog "github.com/ethereum-optimism/optimism/op-service/log"
)

// A URL ends at a space or a quote, which the log's format may have escaped.
var urlPattern = regexp.MustCompile(`(?i)((?:http|ws)s?://)(?:[^\s"/]*@)?([^\s"\\/?#]*)(?:[^\s"\\]|\\[^"])*`)

// hostsOnly cuts URLs down to scheme, host and port: providers put keys into the user, the path and the query. It works on
// finished lines, as upstream's code and Go's errors have URLs in any field.
type hostsOnly struct{ io.Writer }

func (w hostsOnly) Write(line []byte) (int, error) {
	out := line
	if bytes.Contains(line, []byte("://")) {
		out = urlPattern.ReplaceAll(line, []byte("$1$2"))
	}
	if _, err := w.Writer.Write(out); err != nil {
		return 0, err
	}
	return len(line), nil
}

func newLogger(ctx *cli.Context) log.Logger {
	return oplog.NewLogger(hostsOnly{oplog.AppOut(ctx)}, oplog.ReadCLIConfig(ctx))
}
