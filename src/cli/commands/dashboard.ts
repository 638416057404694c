// `pawl dashboard`: prints a link with a sign-in code. The code is in the URL fragment. Browsers don't send the fragment, so the code stays
// out of logs.

import type { Command } from "commander";
import { PawlError } from "../../base/errors.ts";
import type { Client } from "../../client/index.ts";
import { findConnection } from "../connection.ts";
import { makeOutputPrivate } from "../auth/private-file.ts";
import type { Context, GlobalOptions } from "../context.ts";

export function addDashboard(program: Command, context: Context): void {
  program
    .command("dashboard")
    .description("print a one-time link that opens the dashboard")
    .action(async (options: GlobalOptions) => {
      makeOutputPrivate(context.io);
      const link = await linkTo(findConnection(options, context.io.env).servers, (server) => context.connect({ ...options, server }));
      if (options.json === true) context.out.json({ link });
      else context.out.line(link);
    });
}

/** Returns a login link for the first server that responds. The code in the link works only on that server. */
export async function linkTo(servers: readonly string[], connect: (server: string) => Client, validMinutes?: number): Promise<string> {
  let failure: unknown;
  for (const server of servers) {
    try {
      const { code } = await connect(server).signInCode({ valid_minutes: validMinutes });
      return `${server}/#code=${code}`;
    } catch (error) {
      if (!(error instanceof PawlError) || error.code !== "unavailable") throw error;
      failure = error;
    }
  }
  throw failure;
}
