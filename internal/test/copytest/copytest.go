// Package copytest checks that a copy of a value shares nothing with the original.
package copytest

import (
	"crypto/tls"
	"reflect"
	"testing"

	"github.com/stretchr/testify/require"
)

// Filled returns a value in which every pointer, slice and map that exported fields lead to has one element.
func Filled[T any](t *testing.T) (value T) {
	t.Helper()
	var fill func(v reflect.Value)
	fill = func(v reflect.Value) {
		switch kind := v.Kind(); {
		case !v.CanSet(), v.Type() == reflect.TypeFor[*tls.Config](), v.Type() == reflect.TypeFor[error]():
		case kind == reflect.Pointer:
			v.Set(reflect.New(v.Type().Elem()))
			fill(v.Elem())
		case kind == reflect.Slice:
			v.Set(reflect.MakeSlice(v.Type(), 1, 1))
			fill(v.Index(0))
		case kind == reflect.Map:
			element := reflect.New(v.Type().Elem()).Elem()
			fill(element)
			v.Set(reflect.MakeMap(v.Type()))
			v.SetMapIndex(reflect.Zero(v.Type().Key()), element)
		case kind == reflect.Struct:
			for _, field := range v.Fields() {
				fill(field)
			}
		default:
			require.NotContains(t, []reflect.Kind{reflect.Array, reflect.Chan, reflect.Func, reflect.Interface}, kind,
				"teach the test %s", v.Type())
		}
	}
	fill(reflect.ValueOf(&value).Elem())
	return value
}

// shared lists the exported fields through which a change of a would reach b.
func shared(path string, a, b reflect.Value) (paths []string) {
	kind := a.Kind()
	if kind == reflect.Pointer || kind == reflect.Slice || kind == reflect.Map {
		if a.IsNil() || b.IsNil() || kind == reflect.Slice && min(a.Len(), b.Len()) == 0 {
			return nil
		}
		if a.Pointer() == b.Pointer() {
			return []string{path}
		}
	}
	switch kind {
	case reflect.Pointer:
		return shared(path, a.Elem(), b.Elem())
	case reflect.Slice:
		return shared(path+"[]", a.Index(0), b.Index(0))
	case reflect.Map:
		key := reflect.Zero(a.Type().Key())
		return shared(path+"[]", a.MapIndex(key), b.MapIndex(key))
	case reflect.Struct:
		for field, value := range a.Fields() {
			if field.IsExported() {
				paths = append(paths, shared(path+"."+field.Name, value, b.FieldByIndex(field.Index))...)
			}
		}
	default:
	}
	return paths
}

// RequireApart fails if a change of a through an exported field would reach b.
func RequireApart[T any](t *testing.T, a, b T) {
	t.Helper()
	require.Empty(t, shared(reflect.TypeFor[T]().String(), reflect.ValueOf(a), reflect.ValueOf(b)), "copy these fields in the clone")
}

// RequireCopies fails unless clone returns an equal value that is apart from the original.
func RequireCopies[T any](t *testing.T, clone func(T) T) {
	t.Helper()
	original := Filled[T](t)
	require.Equal(t, original, clone(original))
	RequireApart(t, original, clone(original))
}
