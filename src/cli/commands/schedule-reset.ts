// `pawl schedule reset`: lets an application that was rolled back declare its schedules again.

import type { Command } from "commander";
import type { Context, GlobalOptions } from "../context.ts";
import { plain } from "../output.ts";

export function addScheduleReset(schedule: Command, { connect, out }: Context): void {
  schedule
    .command("reset")
    .argument("<set>")
    .description("forget the version of a set from setSchedules, after a rollback")
    .option("--namespace <name>", "the set's namespace")
    .action(async (name: string, options: GlobalOptions & { readonly namespace?: string }) => {
      const body = { name, namespace: options.namespace };
      const reply = await connect(options).request({ method: "POST", path: "/api/v1/schedule-sets/reset", body, change: true });
      if (options.json) return out.json(JSON.parse(reply.text));
      out.line(`reset the version of ${plain(name)}; restart your application, so that it declares its schedules again`);
    });
}
