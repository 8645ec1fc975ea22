package main

import (
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// namesIn returns the names that an error of checkAdded lists.
func namesIn(err error) []string {
	if err == nil {
		return nil
	}
	return strings.Split(err.Error(), "\n")[1:]
}

func TestWhatCountsAsANewName(t *testing.T) {
	const uses = `package a; import ("` + module + `client"; "` + module + `internal/b"); type Client struct{ *client.C }; type Args = client.C; type Alias = b.T; var V b.U`
	released := map[string]string{
		"a/a.go":          `package a; type S struct{ embedded; Nested struct{} }; type I interface{}; type G[T any] struct{}; func New() []*hidden`,
		"a/hidden.go":     `package a; type embedded struct{}; type hidden struct{ Next *hidden }; type private struct{}`,
		"a/uses.go":       uses,
		"client/c.go":     `package client; type C struct{}`,
		"internal/b/b.go": `package b; type T struct{}; type U struct{}`,
	}
	for name, tt := range map[string]struct {
		file, source string
		want         []string
	}{
		"declarations": {"a/new.go", `package a; const C = 1; var W error; func F() {}; type T int`, []string{"a: C", "a: F", "a: T", "a: W"}},
		"methods":      {"a/new.go", `package a; func (S) M() {}; func (*S) P() {}; func (*G[T]) M() {}`, []string{"a: G.M", "a: S.M", "a: S.P"}},
		"fields, and methods of interfaces": {
			"a/a.go", `package a; type S struct{ embedded; F int; Nested struct{ F int } }; type I interface{ M() }; type G[T any] struct{}; func New() []*hidden`,
			[]string{"a: I.M", "a: S.F", "a: S.Nested.F"},
		},
		"members of unexported types that a program can reach": {
			"a/hidden.go", `package a; type embedded struct{ F int }; func (*embedded) M() {}; type hidden struct{ Next *hidden; F int }; type private struct{ F int }`,
			[]string{"a: New.F", "a: S.F", "a: S.M"},
		},
		"ways to reach them": {
			"a/new.go", `package a; type h struct{ F int }; type List []h; var Keys map[h]int; var Values map[int]h; var Of G[h]; func Takes(func(h)) {}`,
			[]string{"a: Keys", "a: Keys.F", "a: List", "a: List.F", "a: Of", "a: Of.F", "a: Takes", "a: Takes.F", "a: Values", "a: Values.F"},
		},
		"an internal type behind an alias": {"internal/b/b.go", `package b; type T struct{ F int }; type U struct{ F int }`, []string{"a: Alias.F"}},
		"a package":                        {"clients/c.go", `package clients; func F() {}`, []string{"clients", "clients: F"}},
		"another package named client":     {"a/client/c.go", `package client`, []string{"a/client"}},

		"not unexported names":            {"a/new.go", `package a; func f() {}; func (S) m() {}; func (private) M() {}`, nil},
		"not tests":                       {"a/a_test.go", `package a; func F() {}`, nil},
		"not programs":                    {"cmd/main.go", `package main; func F() {}`, nil},
		"not internal packages":           {"a/internal/c/c.go", `package c; func F() {}`, nil},
		"not the client, nor its aliases": {"client/c.go", `package client; type C struct{ F int }; func (*C) M() {}; func F() {}`, nil},
		"not packages below the client":   {"client/more/more.go", `package more; func F() {}`, nil},
	} {
		t.Run(name, func(t *testing.T) {
			sources := maps.Clone(released)
			sources[tt.file] = tt.source
			require.Equal(t, tt.want, namesIn(checkAdded(version(t, released), version(t, sources), "")))
		})
	}
}

func TestListOfAddedNames(t *testing.T) {
	const unexplained, stale = "these exported names are new", "these are not new"
	released := version(t, map[string]string{"a/a.go": `package a; func Old() {}`})
	now := version(t, map[string]string{"a/a.go": `package a; func Old() {}; func New() {}`})
	for name, tt := range map[string]struct{ list, complaint, about string }{
		"no entry":             {"# a: New # in a comment\n", unexplained, "a: New"},
		"no reason":            {"a: New\n", unexplained, "a: New"},
		"an empty reason":      {"a: New # \n", unexplained, "a: New"},
		"a released name":      {"a: New # needed\na: Old # needed\n", stale, "a: Old"},
		"a name that has gone": {"a: New # needed\na: Gone # needed\n", stale, "a: Gone"},
	} {
		t.Run(name, func(t *testing.T) {
			err := checkAdded(released, now, tt.list)
			require.ErrorContains(t, err, tt.complaint)
			require.Equal(t, []string{tt.about}, namesIn(err))
		})
	}
	require.NoError(t, checkAdded(released, now, "# A comment.\n\na: New # needed"))
}

func TestCommandRefusesNamesThatTheLastReleaseLacks(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	write := func(name, text string) {
		require.NoError(t, os.MkdirAll(filepath.Dir(name), 0o755))
		require.NoError(t, os.WriteFile(name, []byte(text), 0o644))
	}
	git := func(args ...string) {
		out, err := exec.CommandContext(t.Context(), "git", args...).CombinedOutput()
		require.NoError(t, err, "%s", out)
	}
	git("init")
	for _, name := range []string{"First", "Second"} {
		write("a/"+name+".go", `package a; import "io"; var `+name+` io.Reader`)
		git("add", ".")
		git("-c", "user.name=a", "-c", "user.email=a@example.org", "commit", "-m", name)
	}
	releases := []string{"HEAD~", "HEAD"}
	write(addedList, "")
	write("a/third.go", `package a; var Third int`)
	require.Equal(t, []string{"a: Third"}, namesIn(run(releases)))
	write(addedList, "a: Third # needed\n")
	require.NoError(t, run(releases))
}
