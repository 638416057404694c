// `pawl cluster bodies`, and the wait of the commands that would take a member's copy of them away (H34).

import type { Command } from "commander";
import { PawlError } from "../../base/errors.ts";
import { formatCount } from "../../base/values.ts";
import type { Client } from "../../client/index.ts";
import { CopyProgress, hasAnswered, hasSoleHistory, recordsText, spanText, withLastAnswers } from "../../jobs/health/holders-view.ts";
import { limits } from "../../limits.ts";
import type { BodyHolders, BodySpan } from "../../protocol/bodies.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { plain } from "../output.ts";

type Holders = readonly (BodyHolders["members"][number] & { readonly missingRecords: number | undefined })[];

export function addBodies(cluster: Command, context: Context): void {
  cluster
    .command("bodies")
    .description("show which members have the payloads and results of finished jobs")
    .option("--give-up", "permanently give up the bodies and run history that no member has")
    .action((_: unknown, command: Command) => {
      const options = command.optsWithGlobals<GlobalOptions & { readonly giveUp?: boolean }>();
      return options.giveUp === true ? giveUp(options, context) : show(options, context);
    });
}

async function show(options: GlobalOptions, context: Context): Promise<void> {
  const { out } = context;
  const holders = await context.connect(options).cluster.bodies();
  if (options.json) return out.json(holders);
  for (const { id, missing, missing_runs: runs, repairing } of holders.members) {
    const unknown = repairing === true ? "is repairing a damaged file" : "didn't answer";
    const lacks = `lacks the bodies of ${formatCount(missing ?? 0)} ${missing === 1 ? "job" : "jobs"}`;
    out.line(`${plain(id)} ${missing === null ? unknown : missing === 0 ? "has all bodies" : lacks}`);
    if (runs !== undefined) out.line(`${plain(id)} lacks ${recordsText(runs)}`);
  }
  if (holders.scarce !== null) out.line(`fewer than a majority have the bodies of ${inWords(holders.scarce)}`);
  if (holders.lost !== null)
    out.line(`no member has the bodies of ${inWords(holders.lost)}; add a member that does, restore a backup, or use --give-up`);
  if (holders.given_up !== null) out.line(`given up: the bodies of ${inWords(holders.given_up)}`);
  if (holders.lost_runs !== undefined)
    out.line(`no member has ${recordsText(holders.lost_runs)}; add a member that does, or use --give-up`);
  if (holders.given_up_runs !== undefined) out.line(`given up: ${recordsText(holders.given_up_runs)}`);
}

async function giveUp(options: GlobalOptions, context: Context): Promise<void> {
  const answer = await context.connect(options).cluster.giveUpBodies();
  if (options.json) return context.out.json(answer);
  context.out.line(answer.given_up === null ? "no bodies are lost" : `gave up the bodies of ${inWords(answer.given_up)}`);
  if (answer.given_up_runs !== undefined) context.out.line(`gave up ${recordsText(answer.given_up_runs)}`);
}

export function inWords({ jobs, from, to }: BodySpan): string {
  return spanText({ jobs, fromMs: Date.parse(from), toMs: Date.parse(to) });
}

/** Resolves once the other members can do without this one's bodies. It waits for as long as they are gaining. */
export async function untilSpared(client: Client, id: string, context: Pick<Context, "io">): Promise<void> {
  let isSpared = false;
  const mustWait = (members: Holders): boolean => {
    isSpared = !isNeeded(members, id);
    return !isSpared || isHistoryCopied(members, id);
  };
  if ((await waitWhile(mustWait, client, context)) || isSpared) return;
  const next = "`pawl cluster bodies` shows who lacks them; with --force, those that only it has are lost";
  throw new PawlError("not_ready", `without ${id}, too few members would have the payloads and results of some finished jobs; ${next}`);
}

/** Waits while the others are copying this member's bodies or history, since a long copy would outlast the request. Never refuses. */
export async function whileCopying(client: Client, id: string, context: Pick<Context, "io">): Promise<void> {
  const isCopied = (members: Holders): boolean =>
    isHistoryCopied(members, id) || (isNeeded(members, id) && members.some((member) => member.id !== id && (member.missing ?? 0) > 0));
  await waitWhile(isCopied, client, context).catch((error: unknown) => {
    if (!(error instanceof PawlError)) throw error;
  });
}

/** A member that has never answered may be down, and the server knows whether to wait for it. */
function isHistoryCopied(members: Holders, id: string): boolean {
  return hasSoleHistory(members.filter(hasAnswered), id);
}

function isNeeded(members: Holders, id: string): boolean {
  return members.length > 1 && members.find((member) => member.id === id)?.needed === true;
}

/** Returns false if the members stop gaining first. */
async function waitWhile(holds: (members: Holders) => boolean, client: Client, { io }: Pick<Context, "io">): Promise<boolean> {
  const progress = new CopyProgress();
  let members: Holders = [];
  for (let stalledMs = 0; stalledMs < limits.memberWaitMs; stalledMs += limits.holdingsAskMs) {
    const holders = await client.cluster.bodies();
    const answers = holders.members.map((member) => ({ ...member, missingRecords: member.missing_runs }));
    members = withLastAnswers(answers, members);
    if (!holds(members)) return true;
    if (stalledMs === 0) io.stderr.write("waiting for the other members to copy the bodies of finished jobs\n");
    if (progress.hasGained(members)) stalledMs = 0;
    await new Promise<void>((resolve) => io.system.after(limits.holdingsAskMs, resolve));
  }
  return false;
}
