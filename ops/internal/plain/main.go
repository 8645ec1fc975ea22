// Command plain reports fields that are assigned in the header of an if or a switch, where readers expect only a test.
// It allows an assignment that also sets an error which the condition checks:
//
//	if s.file, err = os.Open(path); err != nil {
//
// Its arguments are Go files. It loads no types, so it also reads the patch folders, and knows errors by their names.
package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"regexp"
	"slices"
)

func main() {
	status := 0
	for _, path := range os.Args[1:] {
		positions := token.NewFileSet()
		file, err := parser.ParseFile(positions, path, nil, parser.SkipObjectResolution)
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			status = 1
			continue
		}
		for _, pos := range findings(file) {
			fmt.Fprintf(os.Stderr, "%s: a field is assigned in the header of a condition: give the assignment its own line\n", positions.Position(pos))
			status = 1
		}
	}
	os.Exit(status)
}

func findings(file *ast.File) (found []token.Pos) {
	for node := range ast.Preorder(file) {
		first, conditions := header(node)
		targets := assigned(first)
		if slices.ContainsFunc(targets, isField) && !checksError(conditions, targets) {
			found = append(found, first.Pos())
		}
	}
	return found
}

// header returns the statement before the semicolon of an if or a switch, and the expressions that choose the branch.
func header(node ast.Node) (first ast.Stmt, conditions []ast.Expr) {
	switch n := node.(type) {
	case *ast.IfStmt:
		return n.Init, []ast.Expr{n.Cond}
	case *ast.SwitchStmt:
		if n.Tag != nil {
			conditions = append(conditions, n.Tag)
		}
		for _, clause := range n.Body.List {
			conditions = append(conditions, clause.(*ast.CaseClause).List...)
		}
		return n.Init, conditions
	case *ast.TypeSwitchStmt:
		return n.Init, nil
	}
	return nil, nil
}

func assigned(stmt ast.Stmt) []ast.Expr {
	switch s := stmt.(type) {
	case *ast.AssignStmt:
		return s.Lhs
	case *ast.IncDecStmt:
		return []ast.Expr{s.X}
	}
	return nil
}

// isField is also true for an element of a field, and for what a field points to.
func isField(target ast.Expr) bool {
	switch e := ast.Unparen(target).(type) {
	case *ast.SelectorExpr:
		return true
	case *ast.IndexExpr:
		return isField(e.X)
	case *ast.StarExpr:
		return isField(e.X)
	}
	return false
}

// errorName matches err, err2, s.err, s.Err and closeErr.
var errorName = regexp.MustCompile(`(\berr|Err)\d*$`)

// checksError says whether the conditions mention an error that is among the targets.
func checksError(conditions, targets []ast.Expr) bool {
	errs := map[string]bool{}
	for _, target := range targets {
		name := types.ExprString(target)
		errs[name] = errorName.MatchString(name)
	}
	for _, condition := range conditions {
		for node := range ast.Preorder(condition) {
			if e, ok := node.(ast.Expr); ok && errs[types.ExprString(e)] {
				return true
			}
		}
	}
	return false
}
