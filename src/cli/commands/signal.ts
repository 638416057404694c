// `pawl job signal` and `pawl execution signal`.

import type { Command } from "commander";
import { PawlError } from "../../base/errors.ts";
import { parseExactJson } from "../../base/values.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { showDone } from "../format/results.ts";

export function addSignal(group: Command, target: "job" | "execution", context: Context): void {
  group
    .command("signal")
    .argument(`<${target}>`)
    .argument("<topic>")
    .argument("[value]", "as JSON")
    .description(`send a signal to a workflow's ${target === "job" ? "one-off job" : "run"}`)
    .option("--id <id>", "the run ignores a later signal with this id")
    .action(async (to: string, topic: string, json: string | undefined, _: unknown, command: Command) => {
      const options = command.optsWithGlobals<GlobalOptions & { readonly id?: string }>();
      const client = context.connect(options);
      const signal = { topic, value: valueOf(json), id: options.id };
      showDone(await (target === "job" ? client.jobs : client.executions).signal(to, signal), options, context);
    });
}

function valueOf(json: string | undefined): unknown {
  try {
    return json === undefined ? undefined : parseExactJson(json);
  } catch (error) {
    if (error instanceof RangeError) throw new PawlError("invalid", error.message);
    throw new PawlError("invalid", `the value must be JSON, like '{"by":"ann"}' or '"yes"'`);
  }
}
