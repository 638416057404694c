// Warns that a restart drops a job's labels, by which it is cancelled and erased. A local read finds them, so nothing is stored for this.

import type { JobSpec } from "../../definition/spec.ts";
import type { ChangeOrigin } from "../../jobs/views.ts";
import type { Backend } from "../backend.ts";
import { read } from "../reading.ts";
import { asRefusal } from "./change-result.ts";

/** Call it before the change. A failed read only costs the warning. */
export async function droppedLabelsWarning(
  backend: Backend,
  jobId: string,
  { labels }: JobSpec,
  origin: ChangeOrigin,
): Promise<string | undefined> {
  const found = await read(backend, origin, { kind: "job", jobId }, "stale").catch((error: unknown) => void asRefusal(error));
  const dropped = Object.keys(found?.answer.job?.spec.labels ?? {}).filter((name) => !Object.hasOwn(labels, name));
  if (dropped.length === 0) return undefined;
  const what = `${dropped.length === 1 ? "label" : "labels"} ${dropped.join(", ")}`;
  return `the restart of ${jobId} dropped its ${what}, so filters and erasures by label miss it; pass the labels again`;
}
