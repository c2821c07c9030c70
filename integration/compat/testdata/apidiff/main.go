// Command apidiff compares the Go API of a module in two directories, the old version first. Unlike the command of that name in
// golang.org/x/exp, it follows a type that has moved to another package and left an alias.
package main

import (
	"fmt"
	"go/types"
	"log"
	"os"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"
)

func main() {
	if len(os.Args) != 3 {
		log.Fatal("usage: apidiff OLD NEW")
	}
	before, err := load(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	now, err := load(os.Args[2])
	if err != nil {
		log.Fatal(err)
	}
	for _, old := range before.Packages {
		if i := slices.IndexFunc(now.Packages, func(p *types.Package) bool { return p.Path() == old.Path() }); i >= 0 {
			moveBack(old, now.Packages[i])
		}
	}
	if err := apidiff.ModuleChanges(before, now).Text(os.Stdout); err != nil {
		log.Fatal(err)
	}
}

// load returns the packages that other modules can import.
func load(dir string) (*apidiff.Module, error) {
	list, err := packages.Load(&packages.Config{Dir: dir, Mode: packages.NeedName | packages.NeedTypes | packages.NeedModule}, "./...")
	if err != nil {
		return nil, err
	}
	if packages.PrintErrors(list) > 0 || len(list) == 0 {
		return nil, fmt.Errorf("cannot load the packages in %s", dir)
	}
	module := &apidiff.Module{Path: list[0].Module.Path}
	for _, p := range list {
		if !slices.Contains(strings.Split(p.PkgPath, "/"), "internal") {
			module.Packages = append(module.Packages, p.Types)
		}
	}
	return module, nil
}

// moveBack makes each moved type belong to its old package again. Package apidiff compares a type of another package only by its
// path. Afterwards it compares the fields, the methods and every use of the type, as if the type had never moved.
func moveBack(old, now *types.Package) {
	for _, name := range old.Scope().Names() {
		was, wasType := old.Scope().Lookup(name).(*types.TypeName)
		is, isType := now.Scope().Lookup(name).(*types.TypeName)
		if !wasType || !isType || was.IsAlias() || !is.IsAlias() {
			continue
		}
		if target, ok := types.Unalias(is.Type()).(*types.Named); ok && target.Obj().Pkg() != nil {
			*target.Obj() = *types.NewTypeName(target.Obj().Pos(), now, target.Obj().Name(), target)
		}
	}
}
