// Command upstream makes the patched copies of the upstream modules in
// build/upstream, and writes the patch queues back from edited copies.
//
//	upstream [-repo DIR] apply [NAME]
//	upstream [-repo DIR] verifier DIR
//	upstream [-repo DIR] capture NAME PATCH
//	upstream [-repo DIR] unread RELEASE
//	upstream [-repo DIR] hunks FILE
//	upstream [-repo DIR] tests NAME
//
// It runs outside the workspace (GOWORK=off): the workspace needs its result.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

const usage = `usage: upstream [-repo DIR] COMMAND

  apply [NAME]        make build/upstream/{op-geth,optimism,cometbft}, or one of them, from the pinned modules and the queues
  verifier DIR        make an op-geth in DIR with only the rules of its queue
  capture NAME PATCH  write NAME's queue from the edited build/upstream/NAME; new insertions go to PATCH
  unread RELEASE      show go-ethereum's changes up to RELEASE, or latest, that nobody has read, in code that we link and do not follow
  hunks FILE          show go-ethereum's changes to FILE since op-geth's base, with the lines that pick them
  tests NAME          print the arguments of "go test" for upstream's tests of each package that NAME's queue changes
`

var errUsage = errors.New("wrong usage")

func main() {
	repo := flag.String("repo", ".", "root of the repository")
	flag.Usage = func() { fmt.Fprint(os.Stderr, usage) }
	flag.Parse()
	if err := run(*repo, flag.Args()); err != nil {
		if errors.Is(err, errUsage) {
			flag.Usage()
		}
		fmt.Fprintln(os.Stderr, "upstream:", err)
		os.Exit(1)
	}
}

func say(format string, args ...any) {
	fmt.Fprintf(os.Stderr, "upstream: "+format+"\n", args...)
}

func run(repo string, args []string) error {
	repo, err := filepath.Abs(repo)
	if err != nil {
		return err
	}
	if len(args) == 0 {
		return fmt.Errorf("%w: no command", errUsage)
	}
	build := filepath.Join(repo, "build", "upstream")
	switch {
	case args[0] == "apply" && len(args) <= 2:
		chosen := queues
		if len(args) == 2 {
			q := queueByName(args[1])
			if q == nil {
				return unknownQueue(args[1])
			}
			chosen = []Queue{*q}
		}
		dirs, sums, err := locate(repo, say)
		if err != nil {
			return err
		}
		for _, q := range chosen {
			start := time.Now()
			changed, err := q.apply(repo, filepath.Join(build, q.Name), dirs, sums, everything)
			if err != nil {
				return err
			}
			if changed {
				say("build/upstream/%s made in %.1fs", q.Name, time.Since(start).Seconds())
			} else {
				say("build/upstream/%s is up to date", q.Name)
			}
		}
		return nil
	case args[0] == "verifier" && len(args) == 2:
		dirs, sums, err := locate(repo, say)
		if err != nil {
			return err
		}
		_, err = queueByName("op-geth").apply(repo, args[1], dirs, sums, rulesOnly)
		return err
	case args[0] == "capture" && len(args) == 3:
		q := queueByName(args[1])
		if q == nil {
			return unknownQueue(args[1])
		}
		dirs, sums, err := locate(repo, say)
		if err != nil {
			return err
		}
		return q.capture(repo, filepath.Join(build, q.Name), dirs, sums, args[2])
	case args[0] == "unread" && len(args) == 2:
		return queueByName("op-geth").showUnread(os.Stdout, repo, args[1])
	case args[0] == "tests" && len(args) == 2:
		q := queueByName(args[1])
		if q == nil {
			return unknownQueue(args[1])
		}
		dirs, _, err := locate(repo, say)
		if err != nil {
			return err
		}
		return q.showTests(os.Stdout, repo, dirs)
	case args[0] == "hunks" && len(args) == 2:
		origin, err := queueByName("op-geth").readOrigin(repo)
		if err != nil {
			return err
		}
		return origin.showHunks(os.Stdout, args[1])
	}
	return fmt.Errorf("%w: unknown command %q", errUsage, args)
}

func queueByName(name string) *Queue {
	for i := range queues {
		if queues[i].Name == name {
			return &queues[i]
		}
	}
	return nil
}

func unknownQueue(name string) error {
	return fmt.Errorf("no queue %q: there are op-geth, optimism and cometbft", name)
}
