// Formats help. Each command lists every option that applies to it, and `pawl help job ls` works at any depth.

import { Help, Option, type Command, type HelpConfiguration } from "commander";
import { commandSections, examples, optionSections } from "./help-sections.ts";

// oxfmt-ignore
/** Commands that don't contact a server, so the connection options don't apply. */
const offlineCommands: ReadonlySet<string> = new Set([
  "dev", "start", "install", "schedule next", "cluster certs", "backup verify", "restore", "recover", "licenses", "completion", "help",
  "cluster init", "cluster deploy", "cluster prepare", "uninstall",
]);
const connectionFlags: ReadonlySet<string | undefined> = new Set(["--server", "--token-file", "--ca-file"]);

export function globalOptionsOf(command: Command): readonly Option[] {
  const path = commandPath(command);
  const root = rootOf(command);
  if (path === "") return [];
  return root.options.filter(({ long }) => long !== "--version" && !(offlineCommands.has(path) && connectionFlags.has(long ?? undefined)));
}

export function commandPath(command: Command): string {
  return command.parent === null ? "" : `${commandPath(command.parent)} ${command.name()}`.trim();
}

function rootOf(command: Command): Command {
  return command.parent === null ? command : rootOf(command.parent);
}

export const helpSettings: HelpConfiguration = {
  showGlobalOptions: true,
  visibleGlobalOptions: (command) => [...globalOptionsOf(command)],
  subcommandTerm: (command) => withoutAlias(Help.prototype.subcommandTerm(command)).replace(" [options]", ""),
  commandUsage: (command) => withoutAlias(Help.prototype.commandUsage(command)),
  formatHelp(command, helper) {
    const path = commandPath(command);
    helper.groupItems = (_all, visible) => {
      const isOptionList = visible.some((item) => item instanceof Option);
      return inSections(visible, (isOptionList ? optionSections : commandSections)[path] ?? {}, isOptionList ? "options" : "commands");
    };
    return Help.prototype.formatHelp.call(helper, command, helper);
  },
};

function withoutAlias(text: string): string {
  return text.replace(/\|[a-z]+/, "");
}

function inSections<Item extends Command | Option>(
  items: readonly Item[],
  sections: Readonly<Record<string, string>>,
  kind: "options" | "commands",
): Map<string, Item[]> {
  const left = new Set(items);
  const take = (name: string): Item[] =>
    [...left].filter((item) => {
      const own = item instanceof Option ? (item.long ?? "") : item.name();
      return (name.endsWith("-") ? own.startsWith(name) : own === name) && left.delete(item);
    });
  const named = Object.entries(sections).map(([heading, names]) => [heading, names.split(" ").flatMap(take)] as const);
  const last = named.length > 0 ? `Other ${kind}:` : kind === "options" ? "Options:" : "Commands:";
  return new Map([...named, [last, [...left]]]);
}

export function addHelp(root: Command, find: (names: readonly string[]) => Command): void {
  for (const command of [root, ...root.commands]) {
    const text = examples[commandPath(command)];
    if (text !== undefined) command.addHelpText("after", text);
  }
  root
    .helpCommand(false)
    .command("help")
    .argument("[command...]", "command name, such as job ls")
    .description("show help for a command")
    .action((names: readonly string[]) => find(names).outputHelp());
}
