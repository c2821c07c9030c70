package compat

import (
	"fmt"
	"go/types"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/test/samples"
)

// apiComparison walks the released and the current API side by side. Unlike golang.org/x/exp/apidiff, it starts from single names,
// follows a type that has moved and left an alias, and tells a promoted field from a lost one.
type apiComparison struct {
	current []*types.Package
	// successors has the current type for each released type that the walk has reached.
	successors map[*types.TypeName]types.Type
	breaks     []string
}

// compareAPI does not look into a name that is gone, so the types that only this name has reached need no lines in breaks.txt.
func compareAPI(promised []types.Object, current []*types.Package) *apiComparison {
	c := &apiComparison{current: current, successors: map[*types.TypeName]types.Type{}}
	for _, old := range promised {
		c.compareName(old)
	}
	slices.Sort(c.breaks)
	c.breaks = slices.Compact(c.breaks)
	return c
}

func qualified(o types.Object) string { return o.Pkg().Name() + "." + o.Name() }

func (c *apiComparison) report(name, change string) { c.breaks = append(c.breaks, name+" "+change) }

func (c *apiComparison) typeNames() (names []string) {
	for old := range c.successors {
		names = append(names, qualified(old))
	}
	return names
}

// lookup returns what has the name of a released object now, or nil.
func (c *apiComparison) lookup(old types.Object) types.Object {
	if i := slices.IndexFunc(c.current, func(p *types.Package) bool { return p.Path() == old.Pkg().Path() }); i >= 0 {
		return c.current[i].Scope().Lookup(old.Name())
	}
	return nil
}

func (c *apiComparison) compareName(old types.Object) {
	c.compareObject(qualified(old), old, c.lookup(old))
}

func (c *apiComparison) compareObject(name string, old, now types.Object) {
	switch {
	case now == nil:
		c.report(name, "removed")
	case kindAndValue(old) != kindAndValue(now), !c.same(old.Type(), now.Type()):
		c.report(name, "changed")
	}
}

func kindAndValue(o types.Object) string {
	if constant, ok := o.(*types.Const); ok {
		return constant.Val().ExactString()
	}
	return fmt.Sprintf("%T", o)
}

// same reports whether a program can use the current type in place of the released one.
func (c *apiComparison) same(old, now types.Type) bool {
	old, now = types.Unalias(old), types.Unalias(now)
	oldShape, oldParts := decompose(old)
	nowShape, nowParts := decompose(now)
	if oldShape != nowShape {
		return false
	}
	oldNamed, _ := old.(*types.Named)
	nowNamed, _ := now.(*types.Named)
	if oldShape == ownType && !c.succeeds(oldNamed.Origin(), nowNamed.Origin()) {
		return false
	}
	return slices.EqualFunc(oldParts, nowParts, c.same)
}

// ownType is the shape of all named types of the module, whose names and packages may change.
const ownType = "own type"

// decompose splits a type into the types that it consists of, and a text for all the rest.
func decompose(t types.Type) (shape string, parts []types.Type) {
	switch t := t.(type) {
	case *types.Named:
		shape = t.Origin().String()
		if strings.HasPrefix(shape, module+"/") {
			shape = ownType
		}
		return shape, slices.Collect(t.TypeArgs().Types())
	case *types.Signature:
		parts = []types.Type{t.Params(), t.Results()}
		for p := range t.TypeParams().TypeParams() {
			parts = append(parts, p.Constraint())
		}
		return fmt.Sprint("func ", t.Variadic()), parts
	case *types.Tuple:
		for v := range t.Variables() {
			parts = append(parts, v.Type())
		}
		return "tuple", parts
	case *types.Struct:
		for f := range t.Fields() {
			shape, parts = shape+" "+f.Name(), append(parts, f.Type())
		}
		return "struct" + shape, parts
	case *types.Interface:
		for m := range t.Methods() {
			shape, parts = shape+" "+m.Name(), append(parts, m.Type())
		}
		return "interface" + shape, parts
	case *types.Map:
		return "map", []types.Type{t.Key(), t.Elem()}
	case *types.Array:
		return fmt.Sprint("array ", t.Len()), []types.Type{t.Elem()}
	case *types.Chan:
		return fmt.Sprint("chan ", t.Dir()), []types.Type{t.Elem()}
	case *types.Pointer:
		return "pointer", []types.Type{t.Elem()}
	case *types.Slice:
		return "slice", []types.Type{t.Elem()}
	case *types.TypeParam:
		return fmt.Sprint("type parameter ", t.Index()), nil
	default:
		return t.String(), nil
	}
}

// succeeds reports whether now has taken the place of old. A type that programs can name must keep its name, at least as an alias.
// Any other type is succeeded by the first type that is found in its place.
func (c *apiComparison) succeeds(old, now *types.Named) bool {
	name := old.Obj()
	if _, reached := c.successors[name]; !reached {
		successor := types.Type(now)
		if name.Exported() && !samples.IsInternal(name.Pkg().Path()) {
			if kept, ok := c.lookup(name).(*types.TypeName); ok {
				successor = origin(kept.Type())
			} else {
				c.report(qualified(name), "removed")
			}
		}
		c.successors[name] = successor
		c.compareDefinition(old, successor)
	}
	return c.successors[name] == now
}

func origin(t types.Type) types.Type {
	if named, ok := types.Unalias(t).(*types.Named); ok {
		return named.Origin()
	}
	return t
}

func (c *apiComparison) compareDefinition(old *types.Named, now types.Type) {
	name := qualified(old.Obj())
	switch was := old.Underlying().(type) {
	case *types.Struct:
		c.compareFields(name, old, now)
		if types.Comparable(old) && !types.Comparable(now) {
			c.report(name, "is no longer comparable")
		}
	case *types.Interface:
		if is, ok := now.Underlying().(*types.Interface); !ok || canImplement(was) && is.NumMethods() > was.NumMethods() {
			c.report(name, "needs other methods")
		}
	default:
		if !c.same(was, now.Underlying()) {
			c.report(name, "changed")
		}
		c.compareConstants(old)
	}
	c.compareMethods(name, old, now)
}

func canImplement(i *types.Interface) bool {
	return !slices.ContainsFunc(slices.Collect(i.Methods()), func(m *types.Func) bool { return !m.Exported() })
}

// compareConstants compares the values of an enumeration, without which a program could not use its type.
func (c *apiComparison) compareConstants(old *types.Named) {
	p := old.Obj().Pkg()
	if samples.IsInternal(p.Path()) {
		return
	}
	for _, name := range p.Scope().Names() {
		if constant, ok := p.Scope().Lookup(name).(*types.Const); ok && constant.Exported() && constant.Type() == old {
			c.compareName(constant)
		}
	}
}

func (c *apiComparison) compareFields(name string, old, now types.Type) {
	for _, field := range fieldNames(old) {
		was, _, wasBehindPointer := types.LookupFieldOrMethod(old, true, nil, field)
		if was == nil { // ambiguous
			continue
		}
		is, _, behindPointer := types.LookupFieldOrMethod(now, true, nil, field)
		c.compareObject(name+"."+field, was, is)
		if behindPointer && !wasBehindPointer {
			c.report(name, "has fields that a literal can no longer set")
		}
	}
}

// fieldNames returns the exported fields of a struct, including the promoted ones.
func fieldNames(t types.Type) (names []string) {
	if pointer, ok := t.Underlying().(*types.Pointer); ok {
		t = pointer.Elem()
	}
	if s, ok := t.Underlying().(*types.Struct); ok {
		for f := range s.Fields() {
			if f.Exported() {
				names = append(names, f.Name())
			}
			if f.Embedded() {
				names = append(names, fieldNames(f.Type())...)
			}
		}
	}
	return names
}

func (c *apiComparison) compareMethods(name string, old, now types.Type) {
	for _, receivers := range [][2]types.Type{{old, now}, {types.NewPointer(old), types.NewPointer(now)}} {
		current := types.NewMethodSet(receivers[1])
		for was := range types.NewMethodSet(receivers[0]).Methods() {
			if !was.Obj().Exported() {
				continue
			}
			var is types.Object
			if found := current.Lookup(nil, was.Obj().Name()); found != nil {
				is = found.Obj()
			}
			c.compareObject(name+"."+was.Obj().Name(), was.Obj(), is)
		}
	}
}
