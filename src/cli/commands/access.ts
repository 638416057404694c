// `pawl access`: maps OIDC groups to grants.

import type { Command } from "commander";
import type { Context, GlobalOptions } from "../context.ts";
import { plain } from "../output.ts";
import { GRANT_HELP, collectList } from "./user.ts";

const examples = `
Examples:
  pawl access map platform --grant admin@*
  pawl access map "Data Team" --grant submitter@reports --grant viewer@*`;

export function addAccess(program: Command, context: Context): void {
  const access = program.command("access").description("grant permissions to company login groups");
  access
    .command("map")
    .argument("<group>", "the group's name, exactly as your identity provider sends it")
    .description("set a group's grants, replacing the ones it had")
    .requiredOption("--grant <grant>", GRANT_HELP, collectList)
    .addHelpText("after", examples)
    .action(async (group: string, options: GlobalOptions & { readonly grant: readonly string[] }) => {
      const mapped = await context.connect(options).groups.map(group, options.grant);
      if (options.json) context.out.json(mapped);
      else context.out.line(`users in ${plain(group)} get: ${plain(mapped.grants.join(", "))}`);
    });
  access
    .command("ls")
    .description("list the mapped groups and their grants")
    .action(async (options: GlobalOptions) => {
      const groups = await context.connect(options).groups.list();
      const { out } = context;
      if (options.json) return out.json(groups);
      if (groups.length === 0) return out.line("none; map a group with `pawl access map`");
      out.table(
        ["GROUP", "GRANTS", "USERS", "CREATED", "BY"],
        groups.map(({ group, grants, users, made_at: at, made_by: by }) => {
          return [plain(group), plain(grants.join(", ")), String(users), out.time(at), plain(by)];
        }),
      );
    });
  access
    .command("unmap")
    .argument("<group>")
    .description("remove a group's grants, even from logged-in users")
    .action(async (group: string, options: GlobalOptions) => {
      const done = await context.connect(options).groups.unmap(group);
      if (options.json) context.out.json(done);
      else context.out.line(`${plain(group)} no longer has any grants`);
    });
}
