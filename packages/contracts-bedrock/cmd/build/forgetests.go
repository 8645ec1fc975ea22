package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

const testProject = "own-test"

// testConfig goes on where ownConfig ends. The seed makes a run the same every time.
const testConfig = `fs_permissions = [{ access = 'read', path = 'predeploys' }]

[profile.default.fuzz]
runs = 512
seed = '0x1'
[profile.default.invariant]
runs = 64
depth = 64
fail_on_revert = true
`

// testedPredeploys have changed since the release whose sources our contracts build on. Tests get the code that chains run.
var testedPredeploys = []string{"L2ToL2CrossDomainMessenger", "SuperchainETHBridge", "ETHLiquidity"}

// test compiles our contracts and their forge tests as build does, and runs the tests. What was compiled is kept only if a
// test fails.
func (b *builder) test(ctx context.Context, in *inputs) error {
	if !upToDate(b.out, in.hash) {
		if err := b.build(ctx, in, everything(in), b.out); err != nil {
			return err
		}
	}
	npm, err := b.installTools(ctx)
	if err != nil {
		return err
	}
	project := filepath.Join(b.work, testProject)
	if err := b.layOutTests(ctx, project, in.tokenBridge, npm); err != nil {
		return err
	}
	if err := b.runForge(ctx, "forge test (own contracts)", project, npm, "test"); err != nil {
		return err
	}
	output, err := os.ReadFile(b.forgeLog(project))
	if err != nil {
		return err
	}
	summary, err := testSummary(string(output))
	if err != nil {
		return err
	}
	b.log.step("%s", summary)
	return os.RemoveAll(project)
}

// layOutTests makes the forge project of the tests. It lacks the outdated sources of testedPredeploys, so no test can import one.
func (b *builder) layOutTests(ctx context.Context, project string, from source, npm string) error {
	tokenBridge, err := moduleDir(ctx, from)
	if err != nil {
		return err
	}
	if err := b.layOutOwn(project, tokenBridge, npm, ownConfig+testConfig); err != nil {
		return err
	}
	if err := os.CopyFS(filepath.Join(project, "test"), os.DirFS(b.tests)); err != nil {
		return fmt.Errorf("copy tests: %w", err)
	}
	for _, name := range testedPredeploys {
		if err := os.Remove(filepath.Join(project, "src", "L2", name+".sol")); err != nil {
			return err
		}
		artifact := filepath.Join(b.out, artifactsDir, name+".sol", name+".json")
		if err := copyFile(artifact, filepath.Join(project, "predeploys", name+".json")); err != nil {
			return err
		}
	}
	return nil
}

// testSummary is the last line of forge test's output. It is an error if no test ran: forge itself reports success then.
func testSummary(output string) (string, error) {
	lines := strings.Split(strings.TrimSpace(output), "\n")
	last := lines[len(lines)-1]
	if !strings.HasPrefix(last, "Ran ") || strings.Contains(last, " 0 tests passed") {
		return "", fmt.Errorf("forge test ran no tests: it ended with %q", last)
	}
	return last, nil
}
