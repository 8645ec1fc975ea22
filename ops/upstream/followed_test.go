package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

func treeOf(files map[string]string) *Tree {
	t := &Tree{copied: map[string]string{}, rendered: map[string][]byte{}}
	for rel, content := range files {
		t.render(rel, []byte(content))
	}
	return t
}

func textsOf(tree *Tree) map[string]string {
	out := map[string]string{}
	for rel, content := range tree.rendered {
		out[rel] = string(content)
	}
	return out
}

// edited is a file of 20 numbered lines, with some replaced.
func edited(replacements ...string) string {
	return strings.NewReplacer(replacements...).Replace(numbered(20))
}

func smallOrigin(t *testing.T, rules string) *origin {
	t.Helper()
	list, err := parseFollowed("list", []byte("base v1.0.0 h1:a\nnewest v1.1.0 h1:b # read\n\n"+rules))
	require.NoError(t, err)
	return &origin{
		followed: list,
		baseFiles: treeOf(map[string]string{
			"p/a.go": edited(), "p/gone.go": "old\n", "p/sub/b.go": "old\n", "p/testdata/x/y.json": "old",
		}),
		newestFiles: treeOf(map[string]string{
			"p/a.go":   edited("line 3\n", "fix\n", "line 9\n", "feature\n"),
			"p/new.go": "new\n", "p/sub/b.go": "new\n", "p/testdata/x/y.json": "new",
		}),
	}
}

func smallFork(a string) *Tree {
	return treeOf(map[string]string{"p/a.go": a, "p/gone.go": "old\n", "p/own.go": "own\n", "p/sub/b.go": "old\n", "p/testdata/x/y.json": "old"})
}

func TestFollowAPackage(t *testing.T) {
	fork := smallFork(edited("line 15\n", "fork\n", "line 3\n", "fix\n"))
	require.NoError(t, smallOrigin(t, "follow p").mend(fork))
	require.Equal(t, map[string]string{
		"p/a.go":   edited("line 3\n", "fix\n", "line 9\n", "feature\n", "line 15\n", "fork\n"),
		"p/new.go": "new\n", "p/own.go": "own\n", "p/sub/b.go": "old\n", "p/testdata/x/y.json": "new",
	}, textsOf(fork))
}

// The line that is shown above a hunk picks it, and only it.
func TestPickAHunk(t *testing.T) {
	var shown strings.Builder
	require.NoError(t, smallOrigin(t, "").showHunks(&shown, "p/a.go"))
	lines := splitLines([]byte(shown.String()))
	require.Equal(t, []string{"-line 3\n", "+fix\n"}, lines[1:3])

	o := smallOrigin(t, lines[0])
	fork := smallFork(edited("line 9\n", "fork\n"))
	require.NoError(t, o.mend(fork))
	require.Equal(t, textsOf(smallFork(edited("line 3\n", "fix\n", "line 9\n", "fork\n"))), textsOf(fork))

	shown.Reset()
	require.NoError(t, o.showHunks(&shown, "p/a.go"))
	require.Equal(t, 1, strings.Count(shown.String(), "# taken"))

	o.newestFiles.render("p/a.go", []byte(edited("line 3\n", "another fix\n")))
	require.ErrorContains(t, o.mend(smallFork(edited())), "p/a.go: v1.1.0 has no hunk 2:")
}

func TestListThatDoesNotFit(t *testing.T) {
	for rules, want := range map[string]string{
		"follow q":                      "follow q: neither release has such a file or package",
		"follow p/":                     "follow p/: neither release",
		"pick p/b.go 1:00":              "p/b.go: neither v1.0.0 nor v1.1.0 has it",
		"pick p/a.go 2:00":              "p/a.go: v1.1.0 has no hunk 2:00: `make geth-hunks FILE=p/a.go`",
		"follow p\npick p/a.go 2:00000": "p/a.go: it is followed, so delete its picks",
	} {
		require.ErrorContains(t, smallOrigin(t, rules).mend(smallFork(edited())), want, rules)
	}
	for name, change := range map[string]func(*Tree){
		"the same line":       func(f *Tree) { f.render("p/a.go", []byte(edited("line 3\n", "fork\n"))) },
		"the next line":       func(f *Tree) { f.render("p/a.go", []byte(edited("line 4\n", "fork\n"))) },
		"deleted in the fork": func(f *Tree) { f.remove("p/a.go") },
		"deleted in origin":   func(f *Tree) { f.render("p/gone.go", []byte("old\nfork\n")) },
		"added in both":       func(f *Tree) { f.render("p/new.go", []byte("fork\n")) },
	} {
		fork := smallFork(edited())
		change(fork)
		require.ErrorContains(t, smallOrigin(t, "follow p").mend(fork), "the fork and v1.1.0 conflict", name)
	}
}

func TestParseFollowed(t *testing.T) {
	list, err := parseFollowed("list", []byte("base v1 a\r\nnewest\tv2 b\r\n  follow p q# why\r\npick f 1:a\npick f 2:b"))
	require.NoError(t, err)
	require.Equal(t, &followed{release{"v1", "a"}, release{"v2", "b"}, []string{"p", "q"}, map[string][]string{"f": {"1:a", "2:b"}}}, list)

	for text, want := range map[string]string{
		"base v1 a\nnewest v2 b\npick f\n": `list:3: "pick f" is none of`,
		"base v1 a\nnewest v2\n":           `list:2: "newest v2" is none of`,
		"base v1 a\n":                      "list: it needs a line",
	} {
		_, err := parseFollowed("list", []byte(text))
		require.ErrorContains(t, err, want)
	}
}

// Lines repeat, look like a diff's own, and may lack their newline.
func TestChangesLeadToTheOtherFile(t *testing.T) {
	file := rapid.Custom(func(t *rapid.T) []byte {
		line := rapid.OneOf(rapid.SampledFrom([]string{"}", "", "@@ -1,1 +1,1 @@", "-x", "+x", `\ No newline`}), rapid.StringMatching(`[a-z]`))
		return []byte(strings.Join(rapid.SliceOfN(line, 0, 60).Draw(t, "lines"), "\n"))
	})
	rapid.Check(t, func(t *rapid.T) {
		from := file.Draw(t, "from")
		to := slices.Concat(from[:rapid.IntRange(0, len(from)).Draw(t, "head")], file.Draw(t, "middle"), from[rapid.IntRange(0, len(from)).Draw(t, "tail"):])
		var ours, theirs []change
		for _, c := range changesBetween(from, to) {
			side := rapid.IntRange(0, 2).Draw(t, "side")
			if side != 0 {
				ours = append(ours, c)
			}
			if side != 1 {
				theirs = append(theirs, c)
			}
		}
		merged, err := merge(from, ours, theirs)
		require.NoError(t, err)
		require.Equal(t, string(to), string(merged))
	})
}

func TestOnlyWhatIsLinkedAndNotFollowedIsToBeRead(t *testing.T) {
	read := map[string]string{"p/same.go": "a\n", "p/changed.go": "a\n", "p/gone.go": "a\n", "p/picked.go": "a\n"}
	later := map[string]string{"p/same.go": "a\n", "p/changed.go": "b\n", "p/picked.go": "b\n"}
	for _, added := range []string{"p/new.go", "p/a_test.go", "p/README.md", "p/followed.go", "followed/a.go", "p/unlinked/a.go"} {
		later[added] = "b\n"
	}
	list := smallOrigin(t, "follow followed p/followed.go\npick p/picked.go 1:a").followed
	var out strings.Builder
	count, err := list.writeUnread(&out, treeOf(read), treeOf(later), []string{"p", "followed"})
	require.NoError(t, err)
	shown := slices.DeleteFunc(splitLines([]byte(out.String())), func(line string) bool { return !strings.HasPrefix(line, "+++") })
	require.Equal(t, []string{"+++ b/p/changed.go\n", "+++ b/p/gone.go\n", "+++ b/p/new.go\n", "+++ b/p/picked.go\n"}, shown)
	require.Equal(t, 4, count)
}

func TestReleaseWithAnotherHashIsRefused(t *testing.T) {
	q := queueByName("op-geth")
	list, err := q.readFollowed(repoRoot)
	require.NoError(t, err)
	_, err = q.releaseFiles(repoRoot, release{list.newest.version, list.base.hash})
	require.ErrorContains(t, err, "but op-geth-patches/followed.txt says "+list.base.hash)
}

func TestLinkedPackages(t *testing.T) {
	linked, err := queueByName("op-geth").linkedPackages(repoRoot)
	require.NoError(t, err)
	require.Subset(t, linked, []string{".", "cmd/geth", "core/vm", "eth/protocols/snap", "rpc"})
	require.NotContains(t, linked, "cmd/evm")
}

// The manual names the releases of the list.
func TestReleasesInTheManual(t *testing.T) {
	list, err := queueByName("op-geth").readFollowed(repoRoot)
	require.NoError(t, err)
	require.Contains(t, get(t, repoRoot, "SECURITY.md"), "up to go-ethereum "+list.newest.version+",")
	require.Contains(t, get(t, repoRoot, "op-geth-patches/README.md"), "its base is go-ethereum "+list.base.version+".")
}
