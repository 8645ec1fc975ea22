package reth

import (
	"os"
	"regexp"
	"strings"
)

var (
	comment     = regexp.MustCompile(`(?m)^\s*#.*$`)
	modulesFlag = regexp.MustCompile(`--(?:http|ws)\.api=['"]?[\w,]*`)
	addrFlag    = regexp.MustCompile(`--(?:http|ws)\.addr[= ]+['"]?([^\s'"]*)`)
)

// Command runs a script of init, which passes its own arguments on to op-reth.
func Command(path string) ([]string, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	script, args := private(string(text))
	return append([]string{"/bin/sh", "-c", script, path}, args...), nil
}

// private gives a script that lacks them the flags that keep its mempool among the operators, as Flags would. op-reth takes no flags
// from the environment, and refuses one twice.
func private(script string) (amended string, args []string) {
	flags := comment.ReplaceAllString(script, "")
	policy, _, _ := strings.Cut(privatePool, "=")
	if strings.Contains(flags, policy) || strings.Contains(flags, "--rollup.disable-tx-pool-gossip") {
		return script, nil
	}
	for _, addr := range addrFlag.FindAllStringSubmatch(flags, -1) {
		if addr[1] != "127.0.0.1" && addr[1] != "::1" {
			return script, []string{privatePool}
		}
	}
	return modulesFlag.ReplaceAllStringFunc(script, withAdmin), []string{privatePool}
}

// withAdmin takes a flag up to the end of its value.
func withAdmin(flag string) string {
	if strings.Contains(flag, "admin") || strings.Contains(flag, "all") {
		return flag
	}
	start := strings.LastIndexAny(flag, `='"`) + 1
	return flag[:start] + adminModule + flag[start:]
}
