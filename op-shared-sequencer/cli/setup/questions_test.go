package setup

import (
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestQuestions(t *testing.T) {
	home := t.TempDir()
	t.Setenv("HOME", home)
	for _, name := range []string{"rollup-1000.json", "rollup-901.json", "rollup-7.json.bak", "my jwt"} {
		require.NoError(t, os.WriteFile(filepath.Join(home, name), nil, 0o600))
	}
	typed := []string{"l1:8545", " http://l1:8545\r\n", "~", "", "", "http://reth:8551", "'~/my jwt' ", "ws://reth:8546", "me.example"}
	var prompts []string
	a := Answers{Beacon: "http://l1:5052", Ask: func(prompt string) (string, error) {
		if prompts = append(prompts, prompt); len(prompts) > len(typed) {
			return "", io.EOF
		}
		return typed[len(prompts)-1], nil
	}}
	p, err := a.Plan()
	require.NoError(t, err)
	require.Contains(t, prompts[1], "expected a URL")
	require.Equal(t, Plan{
		L1: "http://l1:8545", Beacon: "http://l1:5052", From: home, Set: &Set{Host: "me.example"},
		Chains: []Chain{{ID: 901}, {ID: 1000, Engine: "http://reth:8551", JWT: filepath.Join(home, "my jwt"), Public: "ws://reth:8546"}},
	}, p)
	_, err = a.Plan()
	require.ErrorContains(t, err, "--l1: no answer")
}
