// What an alert's run reports, in a response.

import Type from "typebox";
import { newsKinds } from "../../jobs/about.ts";
import { count, instant, text } from "../../protocol/schema-parts.ts";

const newsEvent = Type.Object({
  event: Type.Enum([...newsKinds]),
  at: instant,
  job_id: Type.Optional(text),
  execution_id: Type.Optional(text),
  scheduled_at: Type.Optional(instant),
  attempts: Type.Optional(count),
  text,
  owner: Type.Optional(text),
});
const undeliveredBefore = Type.Object(
  { count, error: text },
  { description: "How many of these events an earlier message failed to deliver, and why" },
);
export const news = Type.Object(
  { events: Type.Array(newsEvent), more: count, undelivered: Type.Optional(undeliveredBefore) },
  { description: "What an alert reports" },
);
