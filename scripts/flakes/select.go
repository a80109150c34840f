package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strings"
)

// virtualTimeTests returns the sorted tests in files that mention synctest, directly or through
// other functions in files. It matches functions by name, so it may return too many.
func virtualTimeTests(dir string, files []string) ([]string, error) {
	mentionedBy := map[string][]string{}
	var tests []string
	for _, name := range files {
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		for _, decl := range file.Decls {
			f, ok := decl.(*ast.FuncDecl)
			if !ok {
				continue
			}
			if f.Recv == nil && strings.HasPrefix(f.Name.Name, "Test") && f.Name.Name != "TestMain" {
				tests = append(tests, f.Name.Name)
			}
			for node := range ast.Preorder(f) {
				if id, ok := node.(*ast.Ident); ok {
					mentionedBy[id.Name] = append(mentionedBy[id.Name], f.Name.Name)
				}
			}
		}
	}
	reached := map[string]bool{}
	for queue := []string{"synctest"}; len(queue) > 0; queue = queue[1:] {
		if !reached[queue[0]] {
			reached[queue[0]] = true
			queue = append(queue, mentionedBy[queue[0]]...)
		}
	}
	slices.Sort(tests)
	return slices.DeleteFunc(tests, func(name string) bool { return !reached[name] }), nil
}
