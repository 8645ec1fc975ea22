package main

import (
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

func version(t *testing.T, sources map[string]string) *tree {
	files := fstest.MapFS{}
	for name, source := range sources {
		files[name] = &fstest.MapFile{Data: []byte(source)}
	}
	parsed, err := parse(files)
	require.NoError(t, err)
	return parsed
}

func TestBreaks(t *testing.T) {
	old := version(t, map[string]string{
		"a/a.go":            `package a; import "io"; type I interface{ io.Closer }; func F(io.Reader) {}; func Gone() {}; func Known() {}`,
		"a/a_test.go":       `package a; func Helper() {}`,
		"a/internal/b/b.go": `package b; type T int`,
		"a/uses.go":         `package a; import "` + module + `a/internal/b"; var Moved, Replaced b.T`,
		"cmd/main.go":       `package main`,
		"gone/gone.go":      `package gone`,
		"other/go.mod":      `module other`,
		"other/other.go":    `package other`,
	})
	now := version(t, map[string]string{
		"a/a.go":                `package a; import "io"; type I interface{ io.Closer; More() }; func F(io.Writer) {}; func New() {}`,
		"a/uses.go":             `package a; import "` + module + `internal/group/b"; var Moved b.T; var Replaced b.U`,
		"internal/group/b/b.go": `package b; type T int; type U int`,
	})
	require.NoError(t, link(old, now))
	found, err := breaks(old, now, "a: Known: removed\n")
	require.NoError(t, err)
	require.Equal(t, []string{
		"a: F: changed from func(io.Reader) to func(io.Writer)", "a: Gone: removed", "a: I.More: added",
		"a: Replaced: changed from internal/b.T to internal/b.U", "gone: package removed",
	}, found)
}

// A release was built on older dependencies. What they have dropped since counts only where the release's API had it.
func TestDroppedDependency(t *testing.T) {
	const outdated = `package a; import ("io"; "io/gone"); var hidden gone.T; func Kept(int) {}; func F(gone.T) {}; func G(io.Gone) {}`
	old := version(t, map[string]string{"a/a.go": outdated})
	old.released = true
	now := version(t, map[string]string{"a/a.go": `package a; func Kept(int) {}; func F(int) {}; func G(int) {}`})
	broken := version(t, map[string]string{"a/a.go": outdated})
	require.NoError(t, link(old, now, broken))
	found, err := breaks(old, now, "")
	require.NoError(t, err)
	require.Equal(t, []string{"a: F: changed from func(invalid type) to func(int)", "a: G: changed from func(invalid type) to func(int)"}, found)
	_, err = breaks(old, broken, "")
	require.Error(t, err, "today's tree has to compile")
}
