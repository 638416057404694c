// Finds the active OpenTelemetry span without importing its API. All 1.x copies of that API share their state through global symbols.

type Span = { spanContext(): { readonly traceId: string; readonly spanId: string; readonly traceFlags: number } };
type Registry = { readonly context?: { active(): { getValue(key: symbol): Span | undefined } } };

const REGISTRY = Symbol.for("opentelemetry.js.api.1");
const SPAN = Symbol.for("OpenTelemetry Context Key SPAN");
const TRACEPARENT = /^00-(?!0{32})[0-9a-f]{32}-(?!0{16})[0-9a-f]{16}-[0-9a-f]{2}$/;

/** Ignores a malformed traceparent. It may come from an untrusted request header, and must not cause the job to be rejected. */
export function traceparentOf(given: string | undefined): string | undefined {
  const text = given ?? activeTraceparent();
  return typeof text === "string" && TRACEPARENT.test(text) ? text : undefined;
}

function activeTraceparent(): string | undefined {
  const span = (Reflect.get(globalThis, REGISTRY) as Registry | undefined)?.context?.active().getValue(SPAN)?.spanContext();
  return span && `00-${span.traceId}-${span.spanId}-${(span.traceFlags & 0xff).toString(16).padStart(2, "0")}`;
}
