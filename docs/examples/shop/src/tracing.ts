// Gives each attempt a span, whose parent is the span that enqueued the job.

import { propagation, ROOT_CONTEXT, SpanStatusCode, trace } from "@opentelemetry/api";
import type { AroundHook } from "pawl-jobs";

export const around: AroundHook = ({ jobType, traceparent }, next) => {
  const parent = propagation.extract(ROOT_CONTEXT, { traceparent });
  return trace.getTracer("shop").startActiveSpan(jobType, {}, parent, (span) =>
    next()
      .catch((error) => span.setStatus({ code: SpanStatusCode.ERROR, message: String(error) }))
      .finally(() => span.end()),
  );
};
