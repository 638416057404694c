// The options for reading other tools' files, shared by `pawl job import` and `pawl apply`.

import { Command, Option } from "commander";
import { collect, labelList } from "./job-fields.ts";

export type ReadingFlags = {
  readonly node?: string;
  readonly everyNode?: boolean;
  readonly oneNode?: boolean;
  readonly pods?: boolean;
  readonly label?: readonly string[];
  readonly namespace?: string;
  readonly overlap?: string;
  readonly atMostOnce?: boolean;
  readonly runAs?: string;
  readonly tag?: readonly string[];
  readonly crontab?: boolean;
  readonly tz?: string;
  readonly userColumn?: boolean;
  readonly seconds?: boolean;
  readonly years?: boolean;
  readonly prefix?: string;
};

export function addReadingOptions(command: Command): Command {
  return command
    .option("--node <name>", "run the jobs on this node, except those that name their own nodes or tags")
    .option("--every-node", "run jobs that name no nodes or tags on every member, or on every node with the --tag")
    .option("--tag <tags>", "require these tags, comma-separated; jobs that name their own nodes or tags keep those", collect)
    .option("--one-node", "run each job on any one node, even a Dkron job whose tags have no count")
    .option("--pods", "run CronJobs as pods on Kubernetes workers, from their templates")
    .option("--label <name=value>", "give every job this label, to select them later; repeatable", labelList)
    .option("--namespace <name>", "put jobs in this namespace, unless the file names one")
    .addOption(new Option("--overlap <policy>", "the policy for jobs that allow overlapping runs").choices(["skip", "queue"]))
    .option("--at-most-once", "never retry a run, even if its node is lost or the file asks for retries")
    .option("--run-as <user>", "run cron, systemd and Dkron jobs through sudo as this user, unless the file names another")
    .option("--crontab", "read the file as a crontab; usually detected automatically")
    .option("--tz <zone>", "time zone for other tools' files (default: that of the stored jobs, or for crontabs and timers this machine's)")
    .option("--user-column", "expect a user before each command, as in /etc/crontab")
    .option("--no-user-column", "expect no user column, wherever the file is")
    .option("--seconds", "read the first of six time fields as seconds")
    .option("--years", "read the last of six time fields as the year")
    .option("--prefix <text>", "prefix for job ids, to keep several machines' crontabs apart");
}

/** Converts the options back to command-line arguments. */
export function readingWords(flags: ReadingFlags): string[] {
  return addReadingOptions(new Command()).options.flatMap((option) => {
    const value = flags[option.attributeName() as keyof ReadingFlags];
    const name = option.long as string;
    if (typeof value === "boolean") return value === option.negate ? [] : [name];
    return [value ?? []].flat().flatMap((each) => [name, each]);
  });
}

export function hasReadingFlags(flags: ReadingFlags): boolean {
  return addReadingOptions(new Command()).options.some((option) => option.attributeName() in flags);
}
