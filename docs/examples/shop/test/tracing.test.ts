import { SpanStatusCode } from "@opentelemetry/api";
import { InMemorySpanExporter } from "@opentelemetry/sdk-trace";
import { testPawl } from "pawl/testing";
import { expect, test, vi } from "vitest";
import { buildApp } from "../src/app.ts";
import { jobs } from "../src/jobs.ts";
import { sendEmail } from "../src/services.ts";
import { startTracing } from "../src/start-tracing.ts";
import { around } from "../src/tracing.ts";

vi.mock("../src/services.ts");

const exporter = new InMemorySpanExporter();
startTracing(exporter);

test("the route's span is the parent of each attempt's span", async () => {
  vi.mocked(sendEmail).mockRejectedValueOnce(new Error("busy"));
  await using pawl = await testPawl({ jobs, around });
  const app = await buildApp(pawl);
  await app.inject().post("/signup").body({ userId: "42", email: "ann@example.com" });
  await pawl.advance("11m");

  const spans = exporter.getFinishedSpans();
  const { traceId, spanId } = spans.find(({ name }) => name.startsWith("handler"))!.spanContext();
  expect(spans.filter(({ name }) => name === "welcome")).toMatchObject([
    { parentSpanContext: { traceId, spanId }, status: { code: SpanStatusCode.ERROR } },
    { parentSpanContext: { traceId, spanId }, status: { code: SpanStatusCode.UNSET } },
  ]);
});
