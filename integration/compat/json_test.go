package compat

import (
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// openAPI is the part of an OpenAPI document that clients rely on.
type openAPI struct {
	Paths map[string]map[string]struct {
		Parameters  []struct{ In, Name string }
		RequestBody body
		Responses   map[string]body
	}
	Components struct{ Schemas map[string]*schema }
}

type body struct {
	Content map[string]struct{ Schema *schema }
}

type schema struct {
	Ref                         string `json:"$ref"`
	Type                        string
	Required                    []string
	AllOf                       []*schema
	Properties                  map[string]*schema
	Items, AdditionalProperties *schema
}

// UnmarshalJSON also accepts the Boolean form, which describes no fields.
func (s *schema) UnmarshalJSON(text []byte) error {
	if text[0] != '{' {
		return nil
	}
	type fields schema
	return json.Unmarshal(text, (*fields)(s))
}

// addRoutes adds the routes of an OpenAPI document with their parameters, statuses and fields.
func (s surface) addRoutes(t *testing.T, document []byte) {
	t.Helper()
	var doc openAPI
	require.NoError(t, json.Unmarshal(document, &doc))
	addBody := func(at string, b body) {
		for mediaType, media := range b.Content {
			s.add(at, mediaType)
			s.addSchema(&doc, at+" $", media.Schema, nil)
		}
	}
	for path, item := range doc.Paths {
		for method, op := range item {
			route := strings.ToUpper(method) + " " + path
			for _, p := range op.Parameters {
				s.add(route, p.In, p.Name)
			}
			addBody(route+" request", op.RequestBody)
			for status, response := range op.Responses {
				addBody(route+" "+status, response)
			}
		}
	}
}

func (s surface) addSchema(doc *openAPI, at string, node *schema, parents []*schema) {
	if node != nil && node.Ref != "" {
		node = doc.Components.Schemas[path.Base(node.Ref)]
	}
	if node == nil || slices.Contains(parents, node) {
		return
	}
	parents = append(parents, node)
	if node.Type != "" {
		s.add(at, node.Type)
	}
	for _, name := range node.Required {
		s.add(at+"."+name, "always present")
	}
	for _, part := range node.AllOf {
		s.addSchema(doc, at, part, parents)
	}
	for name, field := range node.Properties {
		s.addSchema(doc, at+"."+name, field, parents)
	}
	s.addSchema(doc, at+"[]", node.Items, parents)
	s.addSchema(doc, at+".*", node.AdditionalProperties, parents)
}

// addJSON adds the paths in a JSON document.
func (s surface) addJSON(t *testing.T, at, document string) {
	t.Helper()
	var value any
	require.NoError(t, json.Unmarshal([]byte(document), &value), "%s: %s", at, document)
	s.addValue(at+" $", value)
}

func (s surface) addValue(at string, value any) {
	switch value := value.(type) {
	case map[string]any:
		for name, field := range value {
			path := fmt.Sprintf("%s.%s", at, name)
			s.add(path)
			s.addValue(path, field)
		}
	case []any:
		for _, item := range value {
			s.addValue(at+"[]", item)
		}
	}
}
