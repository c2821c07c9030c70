//go:build ignore

// This program gives each field of monitor.Config odd values, one at a time, and prints those that the monitor accepts.
package main

import (
	"fmt"
	"reflect"
	"time"

	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

var (
	texts   = []any{"", "-", "nonsense", "WAIT", "a b", "a.", "a\nb", "a:", "a:1", "A:1", "a:0", "a:mysql", "u:secret@a", "unix:/a@b"}
	numbers = []any{-1, 0, 1, 2, 7, 95, time.Millisecond, time.Second, 1000 * time.Hour}
)

func main() {
	for name, policy := range map[string]operation.Policy{
		"watching": {},
		"acting": {ReplicationUser: "repl", AutoFailover: true, AutoRejoin: true, AutoRebuild: true, SwitchoverOnLowDisk: true,
			SalvageDir: "salvage"},
	} {
		c := monitor.Config{Policy: policy, Servers: []monitor.ServerConfig{{Name: "s1", Address: "a:1"}, {Name: "s2", Address: "b:1"}}}
		vary(name, reflect.ValueOf(&c).Elem(), func() bool {
			m, err := monitor.New(c)
			return err == nil && m.Reconfigure(c) == nil
		})
	}
}

func vary(path string, v reflect.Value, accepted func() bool) {
	var values []any
	switch {
	case !v.CanSet():
		return
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			vary(path+"."+v.Type().Field(i).Name, v.Field(i), accepted)
		}
	case v.Type() == reflect.TypeFor[[]string]():
		values = []any{[]string{""}, []string{"nonsense"}}
	case v.Kind() == reflect.Slice && v.Len() > 0:
		vary(path, v.Index(v.Len()-1), accepted)
	case v.Kind() == reflect.String:
		values = texts
	case v.Kind() == reflect.Bool:
		values = []any{false, true}
	case v.CanInt(), v.CanUint(), v.CanFloat():
		values = numbers
	}
	for _, value := range values {
		before := reflect.ValueOf(v.Interface())
		v.Set(reflect.ValueOf(value).Convert(v.Type()))
		if accepted() {
			fmt.Printf("%s = %#v\n", path, value)
		}
		v.Set(before)
	}
}
