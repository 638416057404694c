// `pawl job types`: lists job types with their counts and workers.

import type { Command } from "commander";
import { roughDuration } from "../../base/duration.ts";
import type { JobTypeSummary } from "../../client/types.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { plain } from "../output.ts";
import { splitAbilityType } from "../../base/abilities.ts";
import { addFilters, filtersFor } from "../flags/job-filter.ts";

type TypeOptions = GlobalOptions & { readonly namespace?: string; readonly queue?: string; readonly wide?: boolean };

const HEAD = ["TYPE", "WAITING", "RUNNING", "RETRYING", "SLEEPING", "FAILED", "WORKERS", "MEDIAN 1H", "P95 1H"];
const WIDE_HEAD = [...HEAD, "SCHEDULED", "PAUSED", "COMPLETED 1H", "OLDEST WAITING"];

export function addJobTypes(job: Command, context: Context): void {
  addFilters(job.command("types"), filtersFor.types)
    .description("show each type's counts, its workers, and how long its runs took in the last hour")
    .option("--wide", "add scheduled, paused and completed jobs, and the oldest waiting run")
    .action(async (options: TypeOptions) => {
      const { out } = context;
      const { namespace, queue, wide = false } = options;
      const types = await context.connect(options).jobs.types({ namespace, queue });
      if (options.json) return out.json(types);
      const head = wide ? WIDE_HEAD : HEAD;
      const rows = shownTypes(types, wide).map((type) => cellsOf(type, out.time).slice(0, head.length));
      out.table(head, rows);
      for (const { job_type: type, retrying_since: since, last_retry: last } of types) {
        if (since && last?.error)
          context.io.stderr.write(`${plain(type)} has been retrying since ${out.time(since)}: ${plain(last.error)}\n`);
      }
    });
}

/** Workers declare abilities as types. A hook gets a row, below its job's type, only if it has something to count. */
function shownTypes(types: readonly JobTypeSummary[], isWide: boolean): JobTypeSummary[] {
  const shown = types.filter((type) => {
    const counts = [type.due, type.queued, type.running, type.retrying, type.sleeping, type.failed, isWide && type.completed_last_hour];
    return splitAbilityType(type.job_type) === undefined || counts.some(Boolean);
  });
  return [...Map.groupBy(shown, ({ job_type: name }) => splitAbilityType(name)?.jobType ?? name).values()].flat();
}

function cellsOf(type: JobTypeSummary, time: Context["out"]["time"]): string[] {
  const { due, queued, running, retrying, sleeping, failed, workers, scheduled, paused, oldest_waiting_at: oldest } = type;
  const took = [type.median_duration_ms, type.p95_duration_ms].map((ms) => (typeof ms === "number" ? roughDuration(ms) : null));
  const counts = [due + queued, running, retrying, sleeping, failed, workers, ...took, scheduled, paused, type.completed_last_hour];
  return [plain(type.job_type), ...counts.map((count) => String(count ?? "-")), oldest ? time(oldest) : "-"];
}
