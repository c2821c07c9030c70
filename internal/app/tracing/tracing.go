// Package tracing sends a trace of each operation to an OpenTelemetry collector.
package tracing

import (
	"context"
	"crypto/tls"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/rs/zerolog"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	"go.opentelemetry.io/otel/sdk/resource"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"

	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// Config says where traces go.
type Config struct {
	// Endpoint is the URL of a collector that takes OTLP over HTTP, without v1/traces.
	Endpoint string
	// Authorization is sent as the header of that name; "" for none.
	Authorization string
	// TLS is for https; nil for the system's authorities.
	TLS *tls.Config
	// Version is that of the program.
	Version string
}

// Source is a monitor, as far as it is traced.
type Source interface {
	Cluster() string
	Watch(ctx context.Context, fn func(monitor.View))
	Operations() []operation.Record
}

// Tracer sends traces. The nil Tracer sends none.
type Tracer struct {
	provider *sdktrace.TracerProvider
	log      zerolog.Logger
}

// sendTime bounds an attempt to send traces, with its repetitions. A collector that
// cannot be reached for longer loses them.
const sendTime = time.Minute

// New returns a tracer. A collector that cannot be reached is no error: that is logged
// when there is something to send.
func New(ctx context.Context, c Config, log zerolog.Logger) (*Tracer, error) {
	options := []otlptracehttp.Option{otlptracehttp.WithEndpointURL(c.Endpoint + "/v1/traces"),
		otlptracehttp.WithRetry(otlptracehttp.RetryConfig{Enabled: true, InitialInterval: time.Second, MaxInterval: 10 * time.Second, MaxElapsedTime: sendTime}),
		otlptracehttp.WithCompression(otlptracehttp.GzipCompression)}
	if c.TLS != nil {
		options = append(options, otlptracehttp.WithTLSClientConfig(c.TLS))
	}
	if c.Authorization != "" {
		options = append(options, otlptracehttp.WithHeaders(map[string]string{"Authorization": c.Authorization}))
	}
	exporter, err := otlptracehttp.New(ctx, options...)
	if err != nil {
		return nil, fmt.Errorf("tracing: %w", err)
	}
	host, err := os.Hostname()
	if err != nil {
		return nil, fmt.Errorf("tracing: %w", err)
	}
	about := resource.NewSchemaless(attribute.String("service.name", "lockstepd"), attribute.String("service.version", c.Version), attribute.String("host.name", host))
	return &Tracer{log: log, provider: sdktrace.NewTracerProvider(sdktrace.WithSampler(sdktrace.AlwaysSample()), sdktrace.WithResource(about),
		sdktrace.WithBatcher(&teller{SpanExporter: exporter, log: log}, sdktrace.WithExportTimeout(sendTime), sdktrace.WithBatchTimeout(time.Second)))}, nil
}

// Close sends what is left until ctx ends.
func (t *Tracer) Close(ctx context.Context) error {
	if t == nil {
		return nil
	}
	if err := t.provider.Shutdown(ctx); err != nil {
		return fmt.Errorf("send the last traces: %w", err)
	}
	return nil
}

// Follow sends a trace of each operation of a monitor that has ended, until ctx ends.
func (t *Tracer) Follow(ctx context.Context, src Source) {
	if t == nil {
		return
	}
	var seen []string
	look := func() {
		var ended []string
		for _, r := range src.Operations() {
			if r.EndedAt == nil {
				continue
			}
			ended = append(ended, r.ID)
			if !slices.Contains(seen, r.ID) {
				t.send(src.Cluster(), r)
			}
		}
		seen = ended
	}
	src.Watch(ctx, func(monitor.View) { look() })
	look()
}

// send makes the spans of an operation: one of its own, and one for each step.
func (t *Tracer) send(cluster string, r operation.Record) {
	tracer := t.provider.Tracer("github.com/lockstep-ha/lockstep")
	ctx, root := tracer.Start(context.Background(), string(r.Kind), trace.WithTimestamp(r.StartedAt), trace.WithAttributes(
		attribute.String("lockstep.cluster", cluster), attribute.String("lockstep.operation", r.ID), attribute.String("lockstep.from", r.From),
		attribute.String("lockstep.to", r.To), attribute.Bool("lockstep.automatic", r.Automatic), attribute.String("lockstep.reason", r.Reason),
		attribute.String("lockstep.outcome", r.Outcome), attribute.StringSlice("lockstep.warnings", r.Warnings)))
	for _, s := range r.Steps {
		_, span := tracer.Start(ctx, s.Name, trace.WithTimestamp(s.StartedAt), trace.WithAttributes(
			attribute.String("lockstep.server", s.Server), attribute.String("lockstep.outcome", s.Outcome), attribute.String("lockstep.detail", s.Detail)))
		if s.Outcome == operation.Failed {
			span.SetStatus(codes.Error, s.Detail)
		}
		span.End(trace.WithTimestamp(s.StartedAt.Add(time.Duration(s.TookMS * float64(time.Millisecond)))))
	}
	if r.TurnedAt != nil {
		root.AddEvent("the primary has moved", trace.WithTimestamp(*r.TurnedAt))
	}
	if r.Outcome != operation.Done {
		root.SetStatus(codes.Error, r.Detail)
	}
	root.End(trace.WithTimestamp(*r.EndedAt))
	t.log.Info().Str("event", "operation_traced").Str("cluster", cluster).Str("id", r.ID).Stringer("trace", root.SpanContext().TraceID()).Msg("a trace of the operation is sent")
}

// teller logs what becomes of traces: once while the same goes wrong.
type teller struct {
	sdktrace.SpanExporter
	log zerolog.Logger

	mu      sync.Mutex
	failing string
}

// ExportSpans implements sdktrace.SpanExporter.
func (e *teller) ExportSpans(ctx context.Context, spans []sdktrace.ReadOnlySpan) error {
	err := e.SpanExporter.ExportSpans(ctx, spans)
	e.mu.Lock()
	defer e.mu.Unlock()
	switch {
	case err != nil && e.failing != err.Error():
		e.failing = err.Error()
		e.log.Error().Str("event", "traces_failed").Int("spans", len(spans)).AnErr("error", err).Msg("traces cannot be sent, and are lost")
	case err == nil && e.failing != "":
		e.failing = ""
		e.log.Info().Str("event", "traces_back").Msg("traces can be sent again")
	}
	return nil // it was told
}
