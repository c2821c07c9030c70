// Package tracetest reads what an OTLP exporter sends, for tests that play the collector.
package tracetest

import (
	"compress/gzip"
	"fmt"
	"io"
	"net/http"

	collector "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	otlp "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"
)

// Sent is what one request of an OTLP exporter over HTTP holds: gzip around the binary form of ExportTraceServiceRequest.
func Sent(r *http.Request) ([]*otlp.ResourceSpans, error) {
	unpacked, err := gzip.NewReader(r.Body)
	if err != nil {
		return nil, fmt.Errorf("the request is not gzip: %w", err)
	}
	raw, err := io.ReadAll(unpacked)
	if err != nil {
		return nil, fmt.Errorf("the request cannot be read: %w", err)
	}
	var m collector.ExportTraceServiceRequest
	if err := proto.Unmarshal(raw, &m); err != nil {
		return nil, fmt.Errorf("the request is not an ExportTraceServiceRequest: %w", err)
	}
	return m.GetResourceSpans(), nil
}

// Spans lists the spans of all resources and scopes.
func Spans(of []*otlp.ResourceSpans) []*otlp.Span {
	var all []*otlp.Span
	for _, one := range of {
		for _, scope := range one.GetScopeSpans() {
			all = append(all, scope.GetSpans()...)
		}
	}
	return all
}
