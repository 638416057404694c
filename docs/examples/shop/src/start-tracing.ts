import { context, propagation, trace } from "@opentelemetry/api";
import { AsyncLocalStorageContextManager } from "@opentelemetry/context-async-hooks";
import { W3CTraceContextPropagator } from "@opentelemetry/core";
import { ConsoleSpanExporter, SimpleSpanProcessor, TracerProvider, type SpanExporter } from "@opentelemetry/sdk-trace";

/** Prints spans if PRINT_SPANS is set. A real application would send them to its collector. */
export function startTracing(exporter: SpanExporter | undefined = process.env.PRINT_SPANS ? new ConsoleSpanExporter() : undefined): void {
  trace.setGlobalTracerProvider(new TracerProvider({ spanProcessors: exporter ? [new SimpleSpanProcessor({ exporter })] : [] }));
  context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());
  propagation.setGlobalPropagator(new W3CTraceContextPropagator());
}
