package preflight

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"
	"github.com/xrash/smetrics"

	opservice "github.com/ethereum-optimism/optimism/op-service"
	snflags "github.com/ethereum-optimism/optimism/op-supernode/flags"
)

var (
	// ownVariable can only be meant for this op-node.
	ownVariable = regexp.MustCompile(`^OP_(SUPERNODE|NODE_SHARED_SEQUENCER)_`)
	// nodeVariable may also be meant for a stock op-node on the same machine.
	nodeVariable = regexp.MustCompile(`^OP_(SUPER)?NODE_`)
	// otherVariable is no flag and no mistake: it is for Go's runtime, a library or another command, or Kubernetes sets
	// it for a service with the program's name.
	otherVariable = regexp.MustCompile(`^(GO[A-Z]+|TZ|HOME|PATH|TMPDIR|(?i:\w+_proxy)|(SSL_CERT|OTEL|OP_NODE_HEALTHCHECK)_\w+|` +
		`OP_(SUPER)?NODE_(SERVICE_\w+|PORT(_\d\w+)?))$`)
	chainVariable = regexp.MustCompile(`^OP_SUPERNODE_VN_(\d+)_`)
)

// maxTypos is the edit distance up to which a name is suggested.
const maxTypos = 3

// lineEndings finds what a shell makes of a file with CRLF. Other findings would only be its consequences.
func lineEndings(args []string) error {
	var names []string
	for _, e := range os.Environ() {
		if name, value, _ := strings.Cut(e, "="); ownVariable.MatchString(name) && strings.HasSuffix(value, "\r") {
			names = append(names, name)
		}
	}
	for i, arg := range args {
		if strings.HasSuffix(arg, "\r") {
			names = append(names, fmt.Sprintf("argument %d", i+1))
		}
	}
	if len(names) == 0 {
		return nil
	}
	return fmt.Errorf("%s ends in a carriage return (%d in all): a shell has read a file with CRLF line endings: save it with LF",
		slices.Min(names), len(names))
}

// environment names the variables that op-node would ignore. It shows no values, which may be secret.
func (c *checker) environment(all []cli.Flag, chains []uint64) {
	for _, e := range slices.Sorted(slices.Values(os.Environ())) {
		name, _, _ := strings.Cut(e, "=")
		meant := nodeVariable.MatchString(name) || slices.Contains(c.opts.Variables, name)
		reads := func(f cli.Flag) bool { return slices.Contains(variables(f), name) }
		if meant && !otherVariable.MatchString(name) && !slices.ContainsFunc(all, reads) {
			c.add(Finding{Warning: !ownVariable.MatchString(name)}, "environment variable %s: not one of op-node's%s", name, hint(name, all, chains))
		}
	}
}

func variables(f cli.Flag) []string { return f.(cli.DocGenerationFlag).GetEnvVars() }

// hint guesses what an unknown variable was meant to be.
func hint(name string, all []cli.Flag, chains []uint64) string {
	if m := chainVariable.FindStringSubmatch(name); m != nil {
		if id, _ := strconv.ParseUint(m[1], 10, 64); !slices.Contains(chains, id) {
			return fmt.Sprintf(": chain %s is not in --chains", m[1])
		}
	}
	// Prefixes are mixed up, and upstream does not name every variable after its flag.
	stem := func(s string) string { return strings.TrimPrefix(nodeVariable.ReplaceAllString(s, ""), "VN_ALL_") }
	given := stem(strings.ToUpper(name))
	best := ""
	least := min(maxTypos, len(given)/4) + 1
	for _, f := range all {
		for _, known := range variables(f) {
			for _, form := range []string{known, opservice.FlagNameToEnvVarName(f.Names()[0], snflags.EnvVarPrefix)} {
				if d := smetrics.WagnerFischer(given, stem(form), 1, 1, 1); d < least {
					best = ": did you mean " + known + "?"
					least = d
				}
			}
		}
	}
	return best
}
