// A reporter for Node's test runner, which writes one line of JSON for each test.

import type { TestEvent } from "node:test/reporters";
import { inspect } from "node:util";
import { isTolerated } from "./tolerated.ts";

export type Reported = { readonly name: string; readonly skipped?: string; readonly error?: string; readonly isTolerated?: boolean };

function reportOf(event: TestEvent): Reported | undefined {
  if (event.type === "test:pass") {
    const { name, skip, details } = event.data;
    if (skip) return { name, skipped: String(skip) };
    return details.type === "suite" ? undefined : { name };
  }
  // This is how the runner reports an uncaught error outside a test.
  if (event.type === "test:diagnostic" && event.data.message.startsWith("Error:"))
    return { name: "outside a test", error: event.data.message };
  if (event.type !== "test:fail") return undefined;
  const { error } = event.data.details;
  if (Reflect.get(error, "failureType") === "subtestsFailed") return undefined;
  const text = inspect(error.cause ?? error);
  return { name: event.data.name, error: text, isTolerated: isTolerated(text) };
}

export default async function* report(events: AsyncIterable<TestEvent>): AsyncGenerator<string> {
  for await (const event of events) {
    const reported = reportOf(event);
    if (reported !== undefined) yield `${JSON.stringify(reported)}\n`;
  }
}
