package program

import (
	"strings"

	"github.com/urfave/cli/v2"
)

// The scripts have the shell call the command with the library's flag --generate-bash-completion.
const bashCompletion = `_FUNCTION() {
  local cur=${COMP_WORDS[COMP_CWORD]}
  local request=("${COMP_WORDS[@]:0:COMP_CWORD}")
  [[ $cur == -* ]] && request+=("$cur")
  COMPREPLY=($(compgen -W "$("${request[@]}" --generate-bash-completion 2>/dev/null)" -- "$cur"))
}
complete -o bashdefault -o default -F _FUNCTION PROGRAM
`

const zshCompletion = `#compdef PROGRAM
_FUNCTION() {
  local -a opts
  local cur=${words[-1]}
  if [[ $cur == -* ]]; then
    opts=("${(@f)$(${words[@]:0:#words[@]-1} $cur --generate-bash-completion 2>/dev/null)}")
  else
    opts=("${(@f)$(${words[@]:0:#words[@]-1} --generate-bash-completion 2>/dev/null)}")
  fi
  if [[ -n ${opts[1]} ]]; then _describe 'values' opts; else _files; fi
}
compdef _FUNCTION PROGRAM
`

func completionCommand(name string) *cli.Command {
	return &cli.Command{
		Name: "completion", Usage: "print a script for the shell: eval \"$(" + name + " completion bash)\"", ArgsUsage: "bash|zsh",
		Action: func(c *cli.Context) error {
			scripts := map[string]string{"bash": bashCompletion, "zsh": zshCompletion}
			script, ok := scripts[c.Args().First()]
			if !ok || c.NArg() != 1 {
				return UsageError("for which shell: expected bash or zsh")
			}
			_, err := strings.NewReplacer("PROGRAM", name, "FUNCTION", strings.ReplaceAll(name, "-", "_")).WriteString(c.App.Writer, script)
			return err
		},
	}
}
