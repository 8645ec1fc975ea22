package main

import (
	"errors"
	"fmt"
	"go/types"
	"maps"
	"slices"
	"strings"
)

// addedList gives the reason for each frozen name that the last release lacks.
const addedList = "ops/apidiff/added.txt"

// checkAdded fails unless the list has exactly the frozen names that are new since a release, each with a reason.
func checkAdded(release, now *tree, list string) error {
	before, err := frozenNames(release)
	if err != nil {
		return fmt.Errorf("listing the names of the last release: %w", err)
	}
	added, err := frozenNames(now)
	if err != nil {
		return fmt.Errorf("listing today's names: %w", err)
	}
	maps.DeleteFunc(added, func(name string, _ bool) bool { return before[name] })

	var unexplained, stale []string
	reasons := parseReasons(list)
	for name := range added {
		if reasons[name] == "" {
			unexplained = append(unexplained, name)
		}
	}
	for name := range reasons {
		if !added[name] {
			stale = append(stale, name)
		}
	}
	return errors.Join(
		complain(unexplained, "these exported names are new, and would have to be kept for ever. Unexport them or move them to internal/, or else add each to "+addedList+", followed by \" # \" and its reason"),
		complain(stale, "these are not new since the last release, or do not exist. Remove them from "+addedList),
	)
}

func complain(names []string, advice string) error {
	if len(names) == 0 {
		return nil
	}
	slices.Sort(names)
	return fmt.Errorf("%s:\n%s", advice, strings.Join(names, "\n"))
}

// parseReasons reads lines of the form "package: Name # reason".
func parseReasons(list string) map[string]string {
	reasons := map[string]string{}
	for line := range strings.Lines(list) {
		name, reason, _ := strings.Cut(line, "#")
		name = strings.TrimSpace(name)
		if name != "" {
			reasons[name] = strings.TrimSpace(reason)
		}
	}
	return reasons
}

func isInternal(importPath string) bool { return strings.Contains(importPath+"/", "/internal/") }

// isClient says whether a package is part of the Go client, whose API is meant to grow with the RPC.
func isClient(importPath string) bool { return strings.HasPrefix(importPath+"/", module+"client/") }

// names is a set of import paths, and of what they export: "pkg", "pkg: Type", "pkg: Type.Field".
type names map[string]bool

// frozenNames returns all that a program can name outside of client/ and internal/.
func frozenNames(t *tree) (names, error) {
	found := names{}
	for importPath := range t.files {
		if isInternal(importPath) || isClient(importPath) {
			continue
		}
		pkg, err := t.Import(importPath)
		if err != nil {
			return nil, err
		}
		short := strings.TrimPrefix(importPath, module)
		found[short] = true
		for _, name := range pkg.Scope().Names() {
			found.add(short+": ", pkg.Scope().Lookup(name), nil)
		}
	}
	return found, nil
}

// add notes an exported object and what can be selected from it. within has the types that lead to it, and ends their cycles.
func (n names) add(prefix string, object types.Object, within []types.Type) {
	// rpc.Client embeds the client, and rpc has aliases of its types: they grow with it.
	if !object.Exported() || object.Pkg() != nil && isClient(object.Pkg().Path()) {
		return
	}
	name := prefix + object.Name()
	n[name] = true
	if _, isType := object.(*types.TypeName); isType {
		n.addMembers(name, object.Type(), within)
	} else {
		n.addHidden(name, object.Type(), within)
	}
}

// addMembers notes the methods and fields of a type, also those that it has from embedded types.
func (n names) addMembers(name string, t types.Type, within []types.Type) {
	t = types.Unalias(t)
	if pointer, ok := t.(*types.Pointer); ok {
		t = types.Unalias(pointer.Elem())
	}
	if named, ok := t.(*types.Named); ok {
		t = named.Origin()
	}
	if slices.Contains(within, t) {
		return
	}
	within = append(slices.Clip(within), t)

	receiver := t
	if !types.IsInterface(t) {
		receiver = types.NewPointer(t)
	}
	for method := range types.NewMethodSet(receiver).Methods() {
		n.add(name+".", method.Obj(), within)
	}
	switch underlying := t.Underlying().(type) {
	case *types.Interface: // it has only methods
	case *types.Struct:
		for field := range underlying.Fields() {
			n.add(name+".", field, within)
			if field.Embedded() {
				n.addMembers(name, field.Type(), within)
			}
		}
	default:
		n.addHidden(name, underlying, within)
	}
}

// addHidden notes the members of the types in t that have no exported name of their own. They go by the name that leads to them.
func (n names) addHidden(name string, t types.Type, within []types.Type) {
	switch t := types.Unalias(t).(type) {
	case *types.Named:
		if !t.Obj().Exported() && t.Obj().Pkg() != nil { // error has no package
			n.addMembers(name, t, within)
		}
		for argument := range t.TypeArgs().Types() {
			n.addHidden(name, argument, within)
		}
	case *types.Struct, *types.Interface:
		n.addMembers(name, t, within)
	case *types.Signature:
		for v := range t.Params().Variables() {
			n.addHidden(name, v.Type(), within)
		}
		for v := range t.Results().Variables() {
			n.addHidden(name, v.Type(), within)
		}
	case *types.Map:
		n.addHidden(name, t.Key(), within)
		n.addHidden(name, t.Elem(), within)
	case interface{ Elem() types.Type }: // a pointer, slice, array or channel
		n.addHidden(name, t.Elem(), within)
	}
}
