// Runs `pawl apply`. If the cluster reports that the plan is out of date, it replans and asks for confirmation again.

import { basename, dirname, resolve } from "node:path";
import { PawlError } from "../../base/errors.ts";
import type { ApplyCommit, ApplyStepItem, Client } from "../../client/index.ts";
import { QUEUE_NAME } from "../../definition/fields.ts";
import { limits } from "../../limits.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { exitCodes } from "../exitcodes.ts";
import { promptVisible } from "../auth/password-prompt.ts";
import { refusalText } from "../format/error-messages.ts";
import { plain, type Io } from "../output.ts";
import { progress } from "../progress.ts";
import { readFiles } from "./entries.ts";
import { CRONTAB_ID } from "../import/derive-ids.ts";
import { bothWouldRun, isActive } from "../import/vanished-lines.ts";
import {
  createdJobs,
  entryProblems,
  makePlan,
  problemOf,
  upstreamsInFiles,
  waitsForDependents,
  type FullPlan,
  type PlanInput,
} from "./plan.ts";
import type { ReadingFlags } from "../flags/import-options.ts";
import { changeCount, commitText, countsOf, deletedFirst, lastApplyText, planAsJson, showPlan } from "./print-plan.ts";
import { spawnSync } from "node:child_process";
import { realpathSync, statSync } from "node:fs";
import { formatInstant } from "../../base/time.ts";
import { sourceDigest } from "../../jobs/managed/types.ts";
import type { ItemError } from "../../protocol/apply.ts";
import { batchesOf, requestItem, sendInBatches, wavesOf, type PlanEntry } from "./requests.ts";

export type ApplyFlags = GlobalOptions &
  ReadingFlags & {
    readonly name?: string;
    readonly yes?: boolean;
    readonly check?: boolean;
    readonly dryRun?: boolean;
    readonly prune?: string | boolean;
    readonly adopt?: boolean;
    readonly rollback?: boolean;
  };

const NOTHING = "nothing was changed";
const PARTLY = "part of the plan may be applied";
const AGAIN = "apply again to finish";
/** If a step fails with one of these codes, the cluster has changed since the plan was made. */
const outdated: readonly string[] = ["superseded", "conflict", "not_found"];

export async function runApply(pathArg: string | undefined, given: ApplyFlags, context: Context): Promise<void> {
  // With `--prune jobs/`, the parser takes the path as the value of --prune. In that case, use the value as the path.
  const tookPath = pathArg === undefined && typeof given.prune === "string" && !/^\d+$/.test(given.prune);
  const [path, flags] = tookPath ? [given.prune as string, { ...given, prune: true }] : [pathArg, given];
  if (path === undefined) throw new PawlError("invalid", "specify what to apply, for example: pawl apply jobs/");
  if (typeof flags.prune === "string" && !/^\d{1,9}$/.test(flags.prune)) {
    throw new PawlError("invalid", `--prune: expected a number, like --prune=120, got ${JSON.stringify(flags.prune)}`);
  }
  const name = nameOf(path, flags);
  // Keep going if stdout closes. Otherwise `pawl apply --yes | head` would exit with 0 partway through the plan.
  if (flags.check || !flags.dryRun) context.outliveOutput?.();
  const client = context.connect(flags);
  const { entries, problems, notes, lineIds } = await readFiles(path, flags, client, context);
  for (const note of notes) context.io.stderr.write(`note: ${plain(note)}\n`);
  const order = { name, entries, lineIds, adopts: flags.adopt === true, prunes: flags.prune !== undefined };
  if (problems.length > 0) throw refusal("config", [...problems, ...(await entryProblems(client, order))], NOTHING, flags, context);
  await new ApplyRun(client, order, path, flags, context).run();
}

function nameOf(path: string, { name }: ApplyFlags): string {
  const own = name ?? (path === "-" ? "" : basename(resolve(path)).replace(/(?<=.)\.[a-z]+$/i, ""));
  if (new RegExp(QUEUE_NAME).test(own)) return own;
  const form = "1 to 63 letters, digits, . _ or -";
  throw new PawlError("invalid", name === undefined ? `give these jobs a name with --name: ${form}` : `--name: expected ${form}`);
}

/** Prints the problems and returns the error to exit with. With --json, the problems are included in the error. */
function refusal(code: PawlError["code"], problems: readonly string[], end: string, { json }: ApplyFlags, { io }: Context): PawlError {
  const shown = problems.slice(0, limits.applyProblemsShown);
  const count = `${problems.length} ${problems.length === 1 ? "problem" : "problems"}`;
  if (json) return new PawlError(code, `${count}; ${end}: ${shown.join(" | ")}`);
  io.stderr.write(shown.map((problem) => `${plain(problem)}\n`).join(""));
  return new PawlError(code, `${count}${shown.length < problems.length ? `, ${shown.length} shown` : ""}; ${end}`);
}

class ApplyRun {
  private readonly client: Client;
  private readonly order: PlanInput;
  private readonly git: RunGit;
  private readonly commit: ApplyCommit | undefined;
  private readonly flags: ApplyFlags;
  private readonly context: Context;
  /**
   * The id of the latest `pawl apply` that we know of, which may be our own. If the cluster reports a different id, someone else has run
   * `pawl apply` in the meantime.
   */
  private knownApply: number | undefined;
  private hasBegun = false;
  private readonly missing = new Set<string>();

  constructor(client: Client, order: PlanInput, path: string, flags: ApplyFlags, context: Context) {
    this.client = client;
    this.order = order;
    this.git = gitIn(path, context.io.env);
    const commit = headCommit(this.git);
    this.commit = commit && { ...commit, ...commitDetails(this.git, path) };
    this.flags = flags;
    this.context = context;
  }

  async run(): Promise<void> {
    try {
      await this.untilDone();
    } catch (error) {
      this.nameMissing();
      if (!(error instanceof PawlError) || !this.hasBegun || error.message.includes(PARTLY)) throw error;
      throw new PawlError(error.code, `${error.message}; ${this.soFar}`, { outcome: error.outcome, reason: error.reason, cause: error });
    }
  }

  private nameMissing(): void {
    if (this.missing.size === 0) return;
    const names = [...this.missing].map((name) => `  ${plain(name)}\n`).join("");
    this.context.io.stderr.write(`these jobs may be deleted and not yet created again, so they don't run until you ${AGAIN}:\n${names}`);
  }

  private async untilDone(): Promise<void> {
    const { io } = this.context;
    for (let plans = 1; ; plans++) {
      const why = await this.once();
      if (why === undefined) return;
      if (plans >= limits.applyPlansMax) throw new PawlError("conflict", `gave up after ${plans} plans: ${why}; ${this.soFar}`);
      io.stderr.write(`${plain(why)}; planning again\n`);
      await new Promise<void>((done) => void io.system.after((plans - 1) * limits.applyReplanMs, done));
    }
  }

  private get soFar(): string {
    return this.hasBegun ? `${PARTLY}; ${AGAIN}` : NOTHING;
  }

  /** Plans and applies once. Returns the reason if a new plan is needed. */
  private async once(): Promise<string | undefined> {
    const { flags, context, order } = this;
    const plan = await makePlan(this.client, order);
    this.knownApply ??= plan.last_apply?.id ?? 0;
    if (plan.problems.length > 0) throw refusal("unprocessable", plan.problems, this.soFar, flags, context);
    if (!flags.check && !flags.dryRun) this.checkRepository(plan);
    if (!flags.json) showPlan(plan, order.prunes, context.out);
    if (!flags.check) await this.checkEditedLines(plan);
    const counts = countsOf(plan, order.prunes);
    const changes = changeCount(counts);
    if (flags.check || flags.dryRun) {
      if (flags.check && changes + counts.left > 0) context.exit(exitCodes.refused);
      return this.finish(plan, 0);
    }
    const age = compareCommits(this.commit, plan.last_apply?.commit, this.git);
    if (changes === 0 && !this.hasToRecord(plan, age)) return this.finish(plan, 0);
    if (changes > 0) {
      this.checkOrder(plan, age);
      this.checkRights(plan);
      this.checkPruning(plan);
      await this.confirm();
    }
    return (await this.carryOut(plan, changes > 0 || flags.yes === true)) ?? this.finish(plan, changes);
  }

  private finish(plan: FullPlan, applied: number): undefined {
    const { out } = this.context;
    if (this.flags.json) out.json({ ...planAsJson(plan, this.order.prunes), applied });
    else if (applied > 0) out.line(`Applied ${applied} ${applied === 1 ? "change" : "changes"}.`);
  }

  /** Whether to record the commit even though no items changed. Once it is recorded, older commits can no longer be applied. */
  private hasToRecord({ wanted, last_apply: last }: FullPlan, age: CommitOrder): boolean {
    if ((age === "older" && !this.flags.rollback) || wanted.some(({ plan }) => plan.denied !== undefined)) return false;
    const isCleanAgain = last?.commit?.dirty === true && this.commit?.dirty !== true;
    const isNewCommit = this.flags.yes === true && this.commit !== undefined && (age !== "same" || isCleanAgain);
    return isNewCommit || wanted.some(({ plan }) => plan.action === "record");
  }

  /** Throws if another repository has used the same default --name. That default is the folder's name, which is often just "jobs". */
  private checkRepository({ name, left, last_apply: last }: FullPlan): void {
    if (this.flags.name !== undefined || left.length === 0 || !isUnrelated(this.commit, last?.commit, this.git)) return;
    const other = `${name} was last applied from a commit that this repository doesn't have, and manages items that these files lack`;
    const hint = `Give each repository its own --name. If this is the same one, add --name ${name}`;
    throw new PawlError("conflict", `${other}; ${this.soFar}. ${hint}`);
  }

  private async checkEditedLines({ wanted, left }: FullPlan): Promise<void> {
    const { lineIds, prunes } = this.order;
    const added = createdJobs(wanted).flatMap(({ name, plan }) => (plan.action === "create" && lineIds.has(name) ? name : []));
    const gone = left.flatMap(({ kind, name }) => (kind === "job" && CRONTAB_ID.test(name) ? name : []));
    if (prunes || added.length === 0 || gone.length === 0) return;
    const vanished = [...(await this.client.jobs.find(gone)).values()].filter(isActive).map((job) => job.job_id);
    const ways = "Add --prune to delete old jobs, or first use `pawl job rm` or `pawl job pause`";
    if (vanished.length > 0) throw new PawlError("conflict", `${bothWouldRun(added, vanished)}; ${this.soFar}. ${ways}`);
  }

  private checkOrder(plan: FullPlan, age: CommitOrder): void {
    const { commit, flags } = this;
    const last = plan.last_apply;
    if (age === "older" && !flags.rollback && commit !== undefined && last?.commit) {
      const why = `${commitText(commit)} is older than ${commitText(last.commit)}, which was already applied`;
      throw new PawlError("superseded", `${why}; ${this.soFar}. To roll back, add --rollback`);
    }
    if ((last?.id ?? 0) === this.knownApply || !flags.yes || age === "same" || age === "newer") return;
    const other = `${plan.name} was ${lastApplyText(plan, this.context.out)}, after this command started`;
    throw new PawlError("superseded", `${other}, so these files may be older; stopping. If they are current, apply them again`);
  }

  private checkRights({ wanted, left }: FullPlan): void {
    const items = [...wanted.filter(({ plan }) => plan.action !== "none"), ...(this.order.prunes ? left : [])];
    const denied = items.flatMap((item) => (item.plan.denied === undefined ? [] : problemOf(item, item.plan.denied)));
    if (denied.length > 0) throw refusal("forbidden", denied, this.soFar, this.flags, this.context);
  }

  /** Throws if too many items would be deleted. --prune=N means "at most N", so an interrupted command can be rerun unchanged. */
  private checkPruning({ name, left: { length: count }, managedCount }: FullPlan): void {
    const { prune } = this.flags;
    if (prune === undefined || count <= (typeof prune === "string" ? Number(prune) : managedCount / 2)) return;
    const tooMany = typeof prune === "string" ? `more than --prune=${prune} allows` : "more than half";
    const what = `this would delete ${count} of the ${managedCount} items that ${name} manages, ${tooMany}`;
    throw new PawlError("conflict", `${what}; ${this.soFar}. If you mean it, use --prune=${count}`);
  }

  private async confirm(): Promise<void> {
    if (this.flags.yes) return;
    const answer = this.flags.json ? undefined : await promptVisible(this.context.io, "Apply this plan? [y/N] ");
    if (answer === undefined) throw new PawlError("conflict", `${this.soFar}; to apply the plan, add --yes`);
    if (!/^y(?:es)?$/i.test(answer.trim())) throw new PawlError("conflict", this.soFar);
  }

  /** Executes the plan. The git commit is recorded as deployed only if the user confirmed the apply (`isConfirmed`). */
  private async carryOut(plan: FullPlan, isConfirmed: boolean): Promise<string | undefined> {
    const { client, order, context } = this;
    try {
      const commit = isConfirmed ? this.commit : undefined;
      this.knownApply = await client.apply.begin(order.name, { planned_on: plan.version, commit });
    } catch (error) {
      if (error instanceof PawlError && error.code === "superseded") return `another apply changed ${order.name} after this plan`;
      throw error;
    }
    this.hasBegun = true;
    // Flush the warning before deleting any job, so the user sees it even if the process is killed.
    const atRisk = deletedFirst(plan)
      .map((name) => plain(name))
      .join(", ");
    const note = `note: deleting and then creating ${atRisk}; if this is interrupted, ${AGAIN}\n`;
    if (atRisk !== "") await new Promise((written) => void context.io.stderr.write(note, written));
    const shown = progress(context.io, "apply", (steps, perSecond) => `${steps} steps, ${Math.round(perSecond)} per second`);
    const failed = await executePlan(client, order, plan, this.knownApply, { advanced: shown.at, missing: this.missing }).finally(
      shown.end,
    );
    const final = failed.filter(({ error }) => !outdated.includes(error.code) && error.outcome !== "unknown");
    const [first] = final.length > 0 ? final : failed;
    if (first === undefined) return undefined;
    if (final.length === 0) return refusalText(first.error).split(";", 1)[0];
    const problems = final.map(({ item, error }) => problemOf(item, refusalText(error)));
    throw refusal(first.error.code, problems, this.soFar, this.flags, context);
  }
}

// Compares the files' git commit with the last commit that was applied. If there is no commit to compare, whichever apply started later is
// considered newer.

export type CommitOrder = "older" | "same" | "newer" | "unknown";

/** Runs git with these arguments. Returns its output, or undefined if it failed. */
export type RunGit = (...args: readonly string[]) => string | undefined;

export function gitIn(path: string, env: Io["env"]): RunGit {
  if (path === "-") return () => undefined;
  const cwd = statSync(path).isDirectory() ? path : dirname(path);
  return (...args) => {
    const { status, stdout } = spawnSync("git", args, { cwd, env, encoding: "utf8", timeout: limits.applyGitMs });
    return status === 0 ? stdout : undefined;
  };
}

export function headCommit(git: RunGit): ApplyCommit | undefined {
  const [, seconds, id] = /^(\d{1,11}) ([0-9a-f]{40,64})\n$/.exec(git("rev-list", "-1", "--timestamp", "HEAD", "--") ?? "") ?? [];
  return id === undefined ? undefined : { id, committed_at: formatInstant(1_000 * Number(seconds)) };
}

/** Checks `path` for uncommitted changes. Also hashes the origin's host and path, leaving out any password in the URL. */
export function commitDetails(git: RunGit, path: string): Pick<ApplyCommit, "dirty" | "repository"> {
  const dirty = (git("status", "--porcelain", "--", realpathSync(path)) ?? "") !== "";
  const origin = git("config", "--get", "remote.origin.url")?.trim().toLowerCase();
  const place = origin
    ?.replace(/^[a-z+]+:\/\//, "")
    .replace(/^[^/]*@/, "")
    .replace(/:(?:\d+\/)?/, "/")
    .replace(/(?:\.git)?\/*$/, "");
  return { ...(dirty && { dirty }), ...(place !== undefined && { repository: sourceDigest(place) }) };
}

/** Whether the applied commit came from a different repository. If this clone contains the commit, it counts as the same repository. */
export function isUnrelated(own: ApplyCommit | undefined, applied: ApplyCommit | null | undefined, git: RunGit): boolean {
  if (own === undefined || applied === undefined || applied === null) return false;
  if (git("cat-file", "-e", `${applied.id}^{commit}`) !== undefined) return false;
  if (own.repository !== undefined && applied.repository !== undefined) return own.repository !== applied.repository;
  return git("rev-parse", "--is-shallow-repository")?.trim() === "false";
}

/** Orders by ancestry if possible. In a shallow or outdated clone, falls back on commit times. */
export function compareCommits(own: ApplyCommit | undefined, applied: ApplyCommit | null | undefined, git: RunGit): CommitOrder {
  if (own === undefined || applied === undefined || applied === null) return "unknown";
  if (own.id === applied.id) return "same";
  const precedes = (a: string, b: string): boolean => git("merge-base", "--is-ancestor", "--", a, b) !== undefined;
  if (precedes(applied.id, own.id)) return "newer";
  if (precedes(own.id, applied.id)) return "older";
  const aheadMs = Date.parse(own.committed_at) - Date.parse(applied.committed_at);
  return aheadMs === 0 ? "unknown" : aheadMs > 0 ? "newer" : "older";
}

// Executes a plan in waves. A wave is a group of steps that don't depend on each other. No progress is saved locally: after an
// interruption, the next plan finds the remaining work.
// A long chain has a wave for each link, so small waves share a request. A member nearly always keeps a request's order, and the cluster
// refuses a step that comes too early. Whatever was refused is then sent again, wave by wave.

export type FailedStep = { readonly item: PlanEntry; readonly error: ItemError };
type Wave = readonly PlanEntry[];
/** Waves that can share a request. */
type Stage = { readonly waves: readonly Wave[]; readonly stepOf: (item: PlanEntry) => ApplyStepItem };

/** Creates settings first and deletes them last. Deletes old jobs before creating new ones, so a renamed job never runs twice. */
function stagesOf({ wanted, left, atomic }: FullPlan, prunes: boolean): Stage[] {
  const isJob = ({ kind }: PlanEntry): boolean => kind === "job";
  const pruned = prunes ? left : [];
  const replaced = wanted.filter((item) => item.plan.action === "replace" && !atomic.has(item));
  const changed = wanted.filter((item) => isJob(item) && ["update", "adopt", "record"].includes(item.plan.action));
  const asPlanned: Stage["stepOf"] = (item) => {
    return { ...requestItem(item, item.plan.action === "replace"), fingerprint: item.plan.fingerprint };
  };
  const asNew: Stage["stepOf"] = (item) =>
    atomic.has(item) ? { ...asPlanned(item), atomic: true } : { ...requestItem(item, false), fingerprint: "" };
  const deletions = wavesOf([...replaced, ...pruned.filter(isJob)], ({ plan }) => plan.after ?? []).waves.toReversed();
  const creations = wavesOf(createdJobs(wanted), upstreamsInFiles).waves;
  return [
    ...[
      [wanted.filter((item) => !isJob(item))],
      [changed.filter((item) => !waitsForDependents(item))],
      ...joined(deletions, atomic),
      [changed.filter(waitsForDependents)],
    ].map((waves) => ({ waves, stepOf: asPlanned })),
    ...joined(creations, atomic).map((waves) => ({ waves, stepOf: asNew })),
    { waves: [pruned.filter((item) => !isJob(item))], stepOf: asPlanned },
  ];
}

/** Nothing follows a job that is replaced in one step, because a dependent that came too early would find the old one. */
function joined(waves: readonly Wave[], atomic: ReadonlySet<PlanEntry>): Wave[][] {
  const groups: Wave[][] = [];
  let room = 0;
  for (const wave of waves) {
    if (wave.length > room) {
      groups.push([]);
      room = limits.applyRequestItemsMax;
    }
    groups.at(-1)?.push(wave);
    room = wave.some((item) => atomic.has(item)) ? 0 : room - wave.length;
  }
  return groups;
}

const fatalCodes: readonly string[] = ["superseded", "unauthorized", "no_quorum", "unavailable", "timeout", "disk_full"];

export type StepWatch = {
  advanced(steps: number): void;
  /** Jobs whose replacement is unfinished: the old job may have been deleted, and the new job isn't confirmed yet. */
  readonly missing: Set<string>;
};

/** Returns the steps that failed. After a failure, the only steps that still run are those that finish replacing a job. */
export async function executePlan(
  { apply }: Client,
  order: PlanInput,
  plan: FullPlan,
  applyId: number,
  { advanced, missing }: StepWatch,
): Promise<FailedStep[]> {
  const failed: FailedStep[] = [];
  let [steps, isAborted] = [0, false];
  const send = async (part: Wave, stepOf: Stage["stepOf"]): Promise<FailedStep[]> => {
    if (isAborted) return [];
    const sent = part.map(stepOf);
    const isDeletion = ({ replace, atomic }: ApplyStepItem): boolean => replace === true && atomic !== true;
    for (const step of sent) if (isDeletion(step)) missing.add(step.name);
    const errors = new Map((await apply.steps(order.name, applyId, sent, order.adopts)).map(({ at, error }) => [at, error]));
    const refused: FailedStep[] = [];
    for (const [at, step] of sent.entries()) {
      const error = errors.get(at);
      const exists = isDeletion(step) ? error !== undefined && error.outcome !== "unknown" : error === undefined;
      if (exists && step.kind === "job") missing.delete(step.name);
      if (error === undefined) continue;
      refused.push({ item: part[at] as PlanEntry, error });
      isAborted ||= fatalCodes.includes(error.code);
    }
    advanced((steps += part.length - refused.length));
    return refused;
  };
  for (const { waves, stepOf } of stagesOf(plan, order.prunes)) {
    const left = new Set(waves.flat());
    for (const part of waves.length > 1 && failed.length === 0 ? batchesOf(waves.flat()) : []) {
      const refused = await send(part, stepOf);
      for (const item of part) left.delete(item);
      for (const { item } of refused) left.add(item);
      failed.push(...refused.filter(({ error }) => fatalCodes.includes(error.code)));
      if (refused.length > 0) break;
    }
    const isRepair = (item: PlanEntry): boolean => item.kind === "job" && missing.has(item.name) && stepOf(item).replace !== true;
    for (const wave of waves) {
      const items = wave.filter((item) => left.has(item) && (failed.length === 0 || isRepair(item)));
      await sendInBatches(items, async (part) => void failed.push(...(await send(part, stepOf))));
    }
  }
  return failed;
}
