// `pawl job why`: prints the server's explanation of why a job did or didn't run.

import type { Command } from "commander";
import type { Context, GlobalOptions } from "../context.ts";
import { textWithNames } from "../format/job-names.ts";
import { withTimes } from "../format/timestamps.ts";
import { plain } from "../output.ts";

type Options = GlobalOptions & { readonly at?: string; readonly tz?: string };

export function addWhy(job: Command, context: Context): void {
  job
    .command("why")
    .argument("<job>")
    .description("explain why a job did or didn't run")
    .option("--at <time>", "the time to explain, like 09:00 (today) or 2026-12-20T09:00; now by default")
    .option("--tz <zone>", "the time zone of --at; the job's by default")
    .action(async (id: string, options: Options) => {
      const client = context.connect(options);
      const why = await client.jobs.why(id, { at: options.at, timezone: options.tz });
      if (options.json) return context.out.json(why);
      context.out.line(`${plain(why.code)}: ${withTimes(await textWithNames(plain(why.text), client, context.out), context.out.time)}`);
      context.out.line(plain(why.next_step));
      if (context.io.stdout.isTTY === true && /\d\d:\d\d/.test(why.text)) context.out.line(`(times are in ${plain(why.timezone)})`);
    });
}
