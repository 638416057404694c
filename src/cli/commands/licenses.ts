// `pawl licenses`: prints the licenses of Pawl and its bundled dependencies.

import type { Command } from "commander";
import { packed, readOwn } from "../../base/packed.ts";
import type { Context } from "../context.ts";

export function addLicenses(program: Command, context: Context): void {
  program
    .command("licenses")
    .description("print the licenses of everything in this program")
    .action(() =>
      context.out.line(
        Buffer.from(readOwn(packed === undefined ? "LICENSE" : "licenses.txt"))
          .toString()
          .trimEnd(),
      ),
    );
}
