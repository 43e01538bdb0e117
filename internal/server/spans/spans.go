// Package spans makes the trace spans of an acquire's steps, and of the reconciles that the acquire waits for. Each span is the child of a span that
// is recorded: the request's, or the acquire's that created the claim. Without such a span nothing is made, so the package costs nothing if tracing
// is off. pkg/apiserver decides which requests are recorded, and where spans are exported to.
package spans

import (
	"context"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"
)

// scope is the instrumentation scope.
const scope = "github.com/altairalabs/omnia-sandboxes/pkg/spans"

// Names of the spans.
const (
	// Of the acquire.
	Acquire        = "acquire"
	FindClaim      = "find claim"
	CheckLimits    = "check limits"
	CreateClaim    = "create claim"
	WaitUntilBound = "wait until Bound"
	// Of the controllers.
	Place            = "place claim" // creates the claim's Sandbox, or writes why there is none
	ReconcileSandbox = "reconcile sandbox"
	Apply            = "apply" // followed by the kind of the object
	Reconcile        = "reconcile claim"
	WriteStatus      = "write status"
)

const (
	attributeNamespace = attribute.Key("k8s.namespace.name")
	attributeClaim     = attribute.Key("sandbox.omnia.claim.name")
	attributeClaimUID  = attribute.Key("sandbox.omnia.claim.uid")
	attributePhase     = attribute.Key("sandbox.omnia.claim.phase")
	attributeReason    = attribute.Key("sandbox.omnia.claim.reason")
	attributeObject    = attribute.Key("sandbox.omnia.object.name")
)

// Span is one span. The methods of the zero value do nothing.
type Span struct{ span trace.Span }

// Start starts a child of the context's span, if that is recorded.
func Start(ctx context.Context, name string) (context.Context, Span) {
	parent := trace.SpanFromContext(ctx)
	if !parent.IsRecording() {
		return ctx, Span{}
	}
	ctx, span := parent.TracerProvider().Tracer(scope).Start(ctx, name)
	return ctx, Span{span}
}

// StartApply starts the span of one object that is created or restored, as Start does.
func StartApply(ctx context.Context, kind, name string) (context.Context, Span) {
	if !trace.SpanFromContext(ctx).IsRecording() {
		return ctx, Span{}
	}
	ctx, s := Start(ctx, Apply+" "+kind)
	s.span.SetAttributes(attributeObject.String(name))
	return ctx, s
}

// Claim sets the attributes that name the claim.
func (s Span) Claim(namespace, name string) {
	if s.span != nil {
		s.span.SetAttributes(attributeNamespace.String(namespace), attributeClaim.String(name))
	}
}

// Stands sets the attributes for the claim's state.
func (s Span) Stands(uid, phase, reason string) {
	if s.span != nil {
		s.span.SetAttributes(attributeClaimUID.String(uid), attributePhase.String(phase), attributeReason.String(reason))
	}
}

// End ends the span, with an error unless err is nil.
func (s Span) End(err error) {
	if s.span == nil {
		return
	}
	if err != nil {
		s.span.RecordError(err)
		s.span.SetStatus(codes.Error, err.Error())
	}
	s.span.End()
}

const (
	traceparentHeader = "traceparent"
	traceparentLength = 55 // of version 00, the only one that is supported
)

// Traceparent identifies the context's span in the format of W3C Trace Context, so that another process can add children to it. It is empty if the
// span is not recorded.
func Traceparent(ctx context.Context) string {
	if !trace.SpanFromContext(ctx).IsRecording() {
		return ""
	}
	carrier := propagation.MapCarrier{}
	propagation.TraceContext{}.Inject(ctx, carrier)
	return carrier[traceparentHeader]
}

// IsTraceparent says whether a text has the format of Traceparent. It does not prove that such a span exists.
func IsTraceparent(text string) bool { return read(text).IsValid() }

func read(traceparent string) trace.SpanContext {
	if len(traceparent) != traceparentLength {
		return trace.SpanContext{}
	}
	ctx := propagation.TraceContext{}.Extract(context.Background(), propagation.MapCarrier{traceparentHeader: traceparent})
	return trace.SpanContextFromContext(ctx)
}

// Tracer starts spans outside of a request. The zero value starts none.
type Tracer struct{ tracer trace.Tracer }

// By returns the Tracer of a provider, which may be nil.
func By(provider trace.TracerProvider) Tracer {
	if provider == nil {
		return Tracer{}
	}
	return Tracer{provider.Tracer(scope)}
}

// Join starts a child of the span that traceparent identifies. It starts none if traceparent is invalid, or if that span is not recorded.
func (t Tracer) Join(ctx context.Context, traceparent, name string) (context.Context, Span) {
	if t.tracer == nil || traceparent == "" {
		return ctx, Span{}
	}
	parent := read(traceparent)
	if !parent.IsSampled() {
		return ctx, Span{}
	}
	ctx, span := t.tracer.Start(trace.ContextWithRemoteSpanContext(ctx, parent), name)
	return ctx, Span{span}
}
