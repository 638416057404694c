// Gives each attempt a span, whose parent is the span that enqueued the job.

import { context, propagation, ROOT_CONTEXT, SpanStatusCode, trace } from "@opentelemetry/api";
import { AsyncLocalStorageContextManager } from "@opentelemetry/context-async-hooks";
import { W3CTraceContextPropagator } from "@opentelemetry/core";
import { ConsoleSpanExporter, SimpleSpanProcessor, TracerProvider, type SpanExporter } from "@opentelemetry/sdk-trace";
import type { AroundHook } from "pawl-jobs";

export const around: AroundHook = ({ jobType, traceparent }, next) => {
  const parent = propagation.extract(ROOT_CONTEXT, { traceparent });
  return trace.getTracer("shop").startActiveSpan(jobType, {}, parent, (span) =>
    next()
      .catch((error) => span.setStatus({ code: SpanStatusCode.ERROR, message: String(error) }))
      .finally(() => span.end()),
  );
};

/** Prints spans if PRINT_SPANS is set. A real application would send them to its collector. */
export function startTracing(exporter: SpanExporter | undefined = process.env.PRINT_SPANS ? new ConsoleSpanExporter() : undefined): void {
  trace.setGlobalTracerProvider(new TracerProvider({ spanProcessors: exporter ? [new SimpleSpanProcessor({ exporter })] : [] }));
  context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());
  propagation.setGlobalPropagator(new W3CTraceContextPropagator());
}
