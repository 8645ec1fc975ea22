package setup

import (
	"cmp"
	"slices"
	"strings"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/envfile"
)

// A merger joins three versions of a file: base is what init made last time, edited what is on the disk, and fresh what
// the flags make now. Where both have changed the edit stays, and is named in conflicts.
type merger func(base, edited, fresh string) (merged string, conflicts []string, err error)

// pick merges one value. It returns false for a conflict.
func pick[T comparable](base, edited, fresh T) (T, bool) {
	if edited == base {
		return fresh, true
	}
	return edited, fresh == base || fresh == edited
}

// mergeItems merges lists whose items are told apart by what comes before "=", or before a comment.
func mergeItems(base, edited, fresh []string) (merged, conflicts []string) {
	keyOf := func(item string) string {
		key, _, _ := strings.Cut(item, "=")
		key, _, _ = strings.Cut(key, " #")
		return strings.TrimSpace(key)
	}
	merged = slices.Clone(edited)
	seen := map[string]bool{"": true}
	for _, item := range slices.Concat(fresh, base) {
		key := keyOf(item)
		if seen[key] {
			continue
		}
		seen[key] = true
		same := func(other string) bool { return keyOf(other) == key }
		in := func(list []string) string {
			if i := slices.IndexFunc(list, same); i >= 0 {
				return strings.TrimSpace(list[i])
			}
			return ""
		}
		switch picked, ok := pick(in(base), in(edited), in(fresh)); {
		case !ok:
			conflicts = append(conflicts, key)
		case picked == in(edited):
		case picked == "":
			merged = slices.DeleteFunc(merged, same)
		case in(edited) != "":
			merged[slices.IndexFunc(merged, same)] = picked
		default:
			// Behind its predecessor, which keeps a line of TOML in its section.
			before := fresh[max(0, slices.IndexFunc(fresh, same)-1)]
			at := slices.IndexFunc(merged, func(other string) bool { return keyOf(other) == keyOf(before) })
			merged = slices.Insert(merged, at+1, picked)
		}
	}
	return merged, conflicts
}

func lines(text string) []string { return strings.Split(text, "\n") }

func mergeLines(base, edited, fresh string) (string, []string, error) {
	merged, conflicts := mergeItems(lines(base), lines(edited), lines(fresh))
	return strings.Join(merged, "\n"), conflicts, nil
}

// listVariables are merged item by item, so that a new chain gets its key beside one that was rotated.
var listVariables = slices.Concat(flags.GossipKeyFile.EnvVars, flags.EnginesPublic.EnvVars, flags.ConsensusPeers.EnvVars, flags.Gateway.EnvVars)

func items(list string) []string {
	return strings.FieldsFunc(list, func(r rune) bool { return r == ',' })
}

// variable tells one that is empty from one that is not there.
type variable struct {
	value string
	set   bool
}

func lookUp(f *envfile.File, name string) variable {
	value, set := f.Values()[name]
	return variable{value, set}
}

func mergeEnv(baseText, editedText, freshText string) (merged string, conflicts []string, _ error) {
	base, err1 := envfile.Parse(baseText)
	edited, err2 := envfile.Parse(editedText)
	fresh, err3 := envfile.Parse(freshText)
	if err := cmp.Or(err1, err2, err3); err != nil {
		return "", nil, err
	}
	dropped := slices.DeleteFunc(base.Names(), func(name string) bool { return lookUp(fresh, name).set })
	for _, name := range append(fresh.Names(), dropped...) {
		v, ok := pick(lookUp(base, name), lookUp(edited, name), lookUp(fresh, name))
		if !ok && slices.Contains(listVariables, name) {
			list, differ := mergeItems(items(lookUp(base, name).value), items(v.value), items(lookUp(fresh, name).value))
			v = variable{strings.Join(list, ","), len(list) > 0}
			ok = len(differ) == 0
		}
		if !ok {
			conflicts = append(conflicts, name)
		}
		if v.set {
			edited.Set(name, v.value)
		} else {
			edited.Unset(name)
		}
	}
	return edited.String(), conflicts, nil
}
