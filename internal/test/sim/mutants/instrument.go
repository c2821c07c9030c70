package main

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// selector is the environment variable that holds the rule to break.
const selector = "LOCKSTEP_MUTANT"

// instrument returns the files that put all mutants into one program, so that each package is compiled only once.
// A function that a mutant edits gets a first statement that runs the edited body instead:
//
//	if selectedMutant == "the rule" { return func() results { edited body }() }
func instrument(root string, mutants []mutant) (map[string]string, error) {
	var files []string
	for _, m := range mutants {
		for _, e := range m.edits {
			files = append(files, e.file)
		}
	}
	slices.Sort(files)
	out := map[string]string{}
	for _, file := range slices.Compact(files) {
		text, err := os.ReadFile(filepath.Join(root, file))
		if err != nil {
			return nil, err
		}
		original, err := parse(string(text))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		branches := make([]string, len(original.funcs))
		for _, m := range mutants {
			if err := original.addBranches(branches, file, m); err != nil {
				return nil, fmt.Errorf("%s: %s: %w", m.rule, file, err)
			}
		}
		out[file] = original.withBodies(func(i int, f function) string { return branches[i] + f.body })
		out[filepath.Join(filepath.Dir(file), "selected_mutant.go")] = fmt.Sprintf(
			"package %s\n\nimport \"os\"\n\nvar selectedMutant = os.Getenv(%q)\n", original.pkg, selector)
	}
	return out, nil
}

// source is a Go file and its outermost functions.
type source struct {
	pkg, text string
	funcs     []function
}

type function struct {
	results string
	// body is the text between the braces, and offset its place in the file.
	body   string
	offset int
}

func parse(text string) (source, error) {
	file, err := parser.ParseFile(token.NewFileSet(), "", text, parser.SkipObjectResolution)
	if err != nil {
		return source{}, err
	}
	s := source{pkg: file.Name.Name, text: text}
	between := func(from, to token.Pos) string { return text[from-file.FileStart : to-file.FileStart] }
	add := func(signature *ast.FuncType, body *ast.BlockStmt) {
		s.funcs = append(s.funcs, function{
			results: strings.TrimSpace(between(signature.Params.End(), body.Lbrace)),
			body:    between(body.Lbrace+1, body.Rbrace), offset: int(body.Lbrace + 1 - file.FileStart),
		})
	}
	ast.Inspect(file, func(n ast.Node) bool {
		switch f := n.(type) {
		case *ast.FuncDecl:
			add(f.Type, f.Body)
		case *ast.FuncLit:
			add(f.Type, f.Body)
		default:
			return true
		}
		return false
	})
	return s, nil
}

// withBodies returns the text with the body of each function replaced.
func (s source) withBodies(body func(int, function) string) string {
	text := s.text
	for i, f := range slices.Backward(s.funcs) {
		text = text[:f.offset] + body(i, f) + text[f.offset+len(f.body):]
	}
	return text
}

// addBranches appends to branches[i] the statement that runs the mutant's version of function i.
func (s source) addBranches(branches []string, file string, m mutant) error {
	text := s.text
	for _, e := range m.edits {
		if e.file != file {
			continue
		}
		if n := strings.Count(text, e.from); n != 1 {
			return fmt.Errorf("%q must occur once, not %d times", e.from, n)
		}
		text = strings.Replace(text, e.from, e.to, 1)
	}
	if text == s.text {
		return nil
	}
	edited, err := parse(text)
	if err != nil {
		return err
	}
	if empty := func(int, function) string { return "" }; edited.withBodies(empty) != s.withBodies(empty) {
		return errors.New("an edit may change only the body of a function")
	}
	for i, f := range edited.funcs {
		switch {
		case f.body == s.funcs[i].body:
		case f.results == "":
			branches[i] += fmt.Sprintf("\nif selectedMutant == %q { func() {%s}(); return }\n", m.rule, f.body)
		default:
			branches[i] += fmt.Sprintf("\nif selectedMutant == %q { return func() %s {%s}() }\n", m.rule, f.results, f.body)
		}
	}
	return nil
}
