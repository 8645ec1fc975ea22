package gomod

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/mod/module"
)

func TestModule(t *testing.T) {
	const (
		block = "module x\n\nrequire (\n\tupstream/a v1.2.3\n\tother/b v1.0.0 // indirect\n)\n"
		line  = "module x\n\nrequire upstream/a v1.2.2\n"
		sums  = "fork/b v2.0.0 h1:fork=\nupstream/a v1.2.3 h1:right=\nupstream/a v1.2.3/go.mod h1:wrong=\nupstream/a v1.2.2 h1:old=\n"
	)
	for name, c := range map[string]struct {
		mod, path string
		want      module.Version
		hash      string
	}{
		"in a block":      {block, "upstream/a", module.Version{Path: "upstream/a", Version: "v1.2.3"}, "h1:right="},
		"on its own line": {line, "upstream/a", module.Version{Path: "upstream/a", Version: "v1.2.2"}, "h1:old="},
		"replaced":        {block + "replace other/b => fork/b v2.0.0\n", "other/b", module.Version{Path: "fork/b", Version: "v2.0.0"}, "h1:fork="},
	} {
		t.Run(name, func(t *testing.T) {
			p, err := parse([]byte(c.mod), []byte(sums))
			require.NoError(t, err)
			got, hash, err := p.Module(c.path)
			require.NoError(t, err)
			require.Equal(t, c.want, got)
			require.Equal(t, c.hash, hash)
		})
	}
}

func TestMissing(t *testing.T) {
	p, err := parse([]byte("module x\n\nrequire upstream/a v1.2.3\n"), []byte("upstream/a v1.2.3/go.mod h1:wrong=\n"))
	require.NoError(t, err)
	_, _, err = p.Module("upstream/b")
	require.ErrorContains(t, err, "go.mod does not require upstream/b")
	_, _, err = p.Module("upstream/a")
	require.ErrorContains(t, err, "go.sum has no hash of upstream/a@v1.2.3")
	_, err = parse([]byte("sideways"), nil)
	require.ErrorContains(t, err, "go.mod")
}

func TestEngineIsOpGeth(t *testing.T) {
	p, err := Read("../..")
	require.NoError(t, err)
	v, _, err := p.Module("github.com/ethereum/go-ethereum")
	require.NoError(t, err)
	require.Equal(t, "github.com/ethereum-optimism/op-geth", v.Path)
}

// Derivation decompresses channels with brotli, and every node must get the same bytes from a damaged one. Random inputs do not
// prove that: v1.2.2 and v1.2.7 agree on those, but differ on a meta-block with over 2^24 commands. So we follow upstream's version.
func TestBrotliIsUpstreams(t *testing.T) {
	const brotli = "github.com/andybalholm/brotli"
	ours, err := Read("../..")
	require.NoError(t, err)
	mod, err := os.ReadFile("../../build/upstream/optimism/go.mod")
	require.NoError(t, err)
	upstream, err := parse(mod, nil)
	require.NoError(t, err)
	want, err := upstream.version(brotli)
	require.NoError(t, err)
	got, err := ours.version(brotli)
	require.NoError(t, err)
	require.Equal(t, want, got)
}
