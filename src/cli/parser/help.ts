// Formats help. Each command lists every option that applies to it, and `pawl help job ls` works at any depth.

import { Help, Option, type Command, type HelpConfiguration } from "commander";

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

// Section headings and examples for --help. Commands and options that aren't listed here appear in the last section.

/** Maps a heading to its commands or options. A name that ends in "-" matches by prefix. */
type Sections = Readonly<Record<string, string>>;

const jobSections: Sections = {
  "Common options:": "--id --when --cron --tz --every --at --in --url --timeout --max-attempts --tag --unset --file",
  "What to run:": "--stdin --method --header --body --image --container-user --template --type --payload --input",
  "When to run:":
    "--rrule --before --expires --after --after-end --start-at --end-at --max-executions --jitter " +
    "--anchor --calendar --on-holiday --dst- --paused",
  "Where to run:": "--node --every-node --at-boot",
  "Failures, overlaps and missed runs:":
    "--retry-delay --heartbeat-timeout --give-up-on-timeout --wait-for-target --at-most-once --overlap --misfire",
  "Limits and queues:": "--priority --queue --max-concurrent --concurrency-key --cpu --memory",
  "Organizing jobs:": "--description --owner --label --namespace",
};

/** Keyed by command path; "" is `pawl` itself. */
const commandSections: Readonly<Record<string, Sections>> = {
  "": {
    "Common commands:": "dev job apply alert dashboard schedule inbox",
    "Run and queue commands:": "execution dead-letter group queue operation calendar secret top forecast",
    "Cluster commands:": "start install uninstall cluster node worker health kubernetes",
    "Access commands:": "login logout whoami password user access token namespace audit",
    "Backup commands:": "backup restore",
    "Repair commands:": "resync recover",
  },
  cluster: {
    "Common commands:": "status pause resume",
    "Setup and deployment commands:": "init deploy certs prepare",
    "Membership commands:": "add remove promote transfer",
  },
  job: { "Common commands:": "add ls get logs history why trigger skip update pause resume rm import" },
};

export const optionSections: Readonly<Record<string, Sections>> = {
  "job add": jobSections,
  "job update": jobSections,
  start: {
    "Common options:": "--config --node-id --check --data-dir --shell-enabled --worker-tags --join",
    "This node and its cluster:": "--node- --cluster- --peer-",
    "API and access:": "--api- --auth-",
    "Running jobs:": "--worker- --shell- --http- --container-",
    "Email and alerts:": "--email- --alerts-",
    "Storage and logging:": "--history- --storage- --log-",
  },
};

const examples: Readonly<Record<string, string>> = {
  "": `
Examples:
  pawl dev                                     try Pawl on this machine
  pawl job add --id backup --cron "0 3 * * *" -- /usr/local/bin/backup
  pawl job ls                                  list jobs and their last results
  pawl job logs backup                         print the newest run's output
  crontab -l | pawl job import - --dry-run     preview your crontab as jobs`,
  execution: `
"pawl runs" is short for "pawl execution". "pawl run JOB" triggers a job.`,
  start: `
Examples:
  pawl start --config cluster.toml --node-id node-a --check
  pawl start --config cluster.toml --node-id node-a

To try Pawl without any settings, use \`pawl dev\`.`,
};
