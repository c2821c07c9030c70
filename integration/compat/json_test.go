package compat

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/stretchr/testify/require"
)

// addRoutes adds the routes of an OpenAPI document with their parameters, statuses and fields.
func (s surface) addRoutes(t *testing.T, document []byte) {
	t.Helper()
	doc, err := openapi3.NewLoader().LoadFromData(document)
	require.NoError(t, err)
	for path, item := range doc.Paths.Map() {
		for method, op := range item.Operations() {
			route := method + " " + path
			for _, p := range op.Parameters {
				s.add(route, p.Value.In, p.Value.Name)
			}
			if op.RequestBody != nil {
				s.addContent(route+" request", op.RequestBody.Value.Content)
			}
			for status, response := range op.Responses.Map() {
				s.addContent(route+" "+status, response.Value.Content)
			}
		}
	}
}

func (s surface) addContent(at string, content openapi3.Content) {
	for mediaType, media := range content {
		s.add(at, mediaType)
		s.addSchema(at+" $", media.Schema, nil)
	}
}

func (s surface) addSchema(at string, ref *openapi3.SchemaRef, parents []*openapi3.Schema) {
	if ref == nil || slices.Contains(parents, ref.Value) {
		return
	}
	schema := ref.Value
	parents = append(parents, schema)
	for _, kind := range schema.Type.Slice() {
		s.add(at, kind)
	}
	for _, name := range schema.Required {
		s.add(at+"."+name, "always present")
	}
	for _, part := range schema.AllOf {
		s.addSchema(at, part, parents)
	}
	for name, field := range schema.Properties {
		s.addSchema(at+"."+name, field, parents)
	}
	s.addSchema(at+"[]", schema.Items, parents)
	s.addSchema(at+".*", schema.AdditionalProperties.Schema, parents)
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
