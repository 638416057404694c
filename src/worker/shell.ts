// Owns: running the command of a "shell" job in a session of its own, from its start to the end of all that it started. What an earlier
// process left behind is the business of journal.ts; how much of the output is kept, of outputs.ts.
// (S1) The command starts only when its session is in the journal. Until then a small gate holds its place; when this process dies
//      first, the gate sees the end of its pipe and exits, and the command never runs (H6h).
// (S2) Nothing that a command started outlives an abort: TERM to all of it, KILL after limits.killGraceMs, and KILL for what is left
//      when its first process ends. Only then does the attempt end. What a command leaves when it exits by itself is the business of
//      shell/background.ts. That exit fixes the outcome, except that a success gets a warning if leftovers are then killed.
// (S3) The same holds at an orderly end of this process, even if nobody closes the executor.

import { spawn } from "node:child_process";
import type { ChildProcess } from "node:child_process";
import fs from "node:fs";
import type { Readable } from "node:stream";
import { notStartedError } from "../base/notstarted.ts";
import { KEEP_BACKGROUND } from "../definition/background.ts";
import type { System } from "../system.ts";
import type { Executor, RunContext, RunOutcome } from "./executor.ts";
import type { Journal } from "./journal.ts";
import { cpuMsOf, MemoryWatch, removeCgroup, type Cgroups } from "./shell/cgroups.ts";
import type { ShellCommand } from "./shell/command.ts";
import type { Endable } from "./shell/kill.ts";
import type { Pipes } from "./shell/pipes.ts";
import type { ProcessTable } from "./shell/processes.ts";
import { messageOf } from "../base/errors.ts";
import { limits } from "../limits.ts";
import { failedWith } from "./executor.ts";
import { Background } from "./shell/background.ts";
import { CheckpointFile, takeResult, writeOwnFile } from "./shell/job-files.ts";
import { commandOf, parseCommand, refusePlaces } from "./shell/command.ts";
import { Endings, signal, terminate } from "./shell/kill.ts";
import { cronEnvironment, environmentOf, processUser } from "./shell/environment.ts";
import type { Environment } from "./shell/environment.ts";
import { enterCgroup, launcherFor } from "./shell/launcher.ts";
import type { Account } from "../base/children.ts";
import { Families } from "./shell/process-tree.ts";
import { Usages } from "./shell/usage.ts";
import { upstreamJson } from "./upstream.ts";
import { exitOutcome, keepingWarning } from "./exit-codes.ts";

export type ShellOptions = {
  readonly system: System;
  readonly journal: Journal;
  readonly pipes: Pipes;
  readonly table: ProcessTable;
  /** Undefined where this process may make none. */
  readonly cgroups: Cgroups | undefined;
  /** As whom commands run; as this process when undefined. */
  readonly account?: Account | undefined;
};

/** One that this process has started. */
type SessionRun = Endable & { readonly session: number; readonly jobId: string };
type Stream = Readable | ChildProcess["stdio"][number] | undefined;
type Started = { readonly child: ChildProcess; readonly outputs: readonly Readable[] };

const KILLED_LEFTOVERS = `its background processes were killed; to let them run, set ${KEEP_BACKGROUND}=1 in payload.env`;

export function shellExecutor(options: ShellOptions): Executor {
  const commands = new Commands(options);
  return {
    type: "shell",
    validate(payload, isAlert) {
      parseCommand(payload);
      if (isAlert === true) refusePlaces(payload);
    },
    run: (context) => commands.run(commandOf(context, options.account?.home), context),
    usageOf: (executionId, attempt) => commands.usages.of(executionId, attempt),
    shellUser: options.account?.name ?? processUser().username,
    stopBackground: () => commands.background.endAll(),
    close: () => commands.close(),
  };
}

/** A full disk isn't the job's fault, so at first it uses up no attempt. If it lasts, the run fails, and so raises an alert. */
function handedBack(error: unknown, attempt: number): RunOutcome | undefined {
  if (!messageOf(error).includes("ENOSPC") || attempt > limits.fullDiskGivenBackMax) return undefined;
  return { ok: false, error: notStartedError(attempt), waitMs: limits.fullDiskGivenBackMs, isGivenBack: true };
}

class Commands {
  readonly usages = new Usages();
  readonly background: Background;
  private readonly options: ShellOptions;
  private readonly environment: Environment;
  private readonly families: Families;
  private readonly endings: Endings;
  private readonly memory: MemoryWatch;
  private readonly running = new Set<SessionRun>();
  private isClosed = false;
  private readonly atExit = (): void => this.close();

  constructor(options: ShellOptions) {
    this.options = options;
    this.environment = cronEnvironment(options.account);
    this.families = new Families(options.table, options.system);
    this.endings = new Endings(this.families, options.system);
    this.background = new Background(this.families, this.endings, options.system);
    this.memory = new MemoryWatch(options.system);
  }

  async run(command: ShellCommand, context: RunContext): Promise<RunOutcome> {
    try {
      const earlier = this.background.endGrace(context.jobId);
      if (earlier !== undefined) await earlier;
      if (earlier !== undefined && context.signal.aborted) return failedWith(messageOf(context.signal.reason));
      return await this.runToEnd(command, context);
    } finally {
      const { pipes } = this.options;
      if (context.upstream !== undefined) fs.rmSync(pipes.upstreamFile(context.tokenCounter), { force: true, recursive: true });
    }
  }

  private async runToEnd(command: ShellCommand, context: RunContext): Promise<RunOutcome> {
    const { pipes, system, account } = this.options;
    const deadlineMs = system.monotonicMs() + context.timeoutMs;
    const cgroup = this.options.cgroups?.make();
    const saved = new CheckpointFile(pipes.checkpointFile(context.tokenCounter), context, system, account);
    const started = this.start(command, context, cgroup, saved);
    const session = started instanceof Error ? undefined : started.child.pid;
    if (started instanceof Error || session === undefined) {
      saved.end(false);
      if (cgroup !== undefined) removeCgroup(cgroup);
      if (started instanceof Error) return handedBack(started, context.attempt) ?? failedWith(`cannot start: ${messageOf(started)}`);
      return failedWith(await whyNotStarted(started.child, command));
    }
    const { jobId, executionId, token } = context;
    const run = { session, startedAt: this.options.table.startOf(session), jobId, executionId, token, cgroup };
    this.add(run);
    const outcome = await this.outcomeWithin(run, started.child, context);
    const wasStopped = context.signal.aborted;
    const streams = [...started.outputs, ...started.child.stdio];
    const hasLeftovers = !wasStopped && (await this.endings.remains(run));
    const isKept = hasLeftovers && command.env[KEEP_BACKGROUND] === "1";
    const left = hasLeftovers && !isKept ? await this.background.killAfterGrace(run, context) : undefined;
    if (isKept) void this.keepBackground(run, deadlineMs, streams, context);
    else this.release(run, wasStopped ? await this.endings.end(run) : left?.hasEnded !== false, context);
    saved.end(!outcome.ok);
    await (isKept ? this.readWhatIsThere() : this.readToEnd(streams));
    const own = context.keepsResult === true
      ? keepingWarning(outcome, takeResult(pipes.resultFile(context.tokenCounter), outcome, context, account?.uid))
      : outcome;
    const warned = left?.wasKilled === true ? keepingWarning({ ok: true, warning: KILLED_LEFTOVERS }, own) : own;
    return context.signal.aborted && !wasStopped ? { ...warned, endedBeforeStop: true } : warned;
  }

  /** Their output still goes to the run, which has ended. */
  private async keepBackground(run: SessionRun, deadlineMs: number, streams: readonly Stream[], context: RunContext): Promise<void> {
    const { jobId, executionId, logger, output } = context;
    const { wasKilled, hasEnded } = await this.background.keep(run, deadlineMs);
    if (wasKilled) {
      logger.warn({ jobId, executionId }, "stopped the background processes of a finished run");
      output.write("log", "warn Pawl stopped this run's background processes\n");
    }
    try {
      this.release(run, hasEnded, context);
    } catch (error) {
      logger.warn({ jobId, executionId }, `cannot clean up after background processes: ${messageOf(error)}`);
    }
    await this.readToEnd(streams);
  }

  private release(run: SessionRun, hasEnded: boolean, context: RunContext): void {
    const { jobId, executionId } = run;
    if (!hasEnded) context.logger.warn({ jobId, executionId }, "one of a command's processes was killed but hasn't exited");
    this.noteUsage(run, context);
    this.remove(run, hasEnded);
  }

  /** Kills at once whatever runs (S3). Touches no disk: one that hangs may be the reason. */
  close(): void {
    this.isClosed = true;
    this.endings.endAtOnce([...this.running]);
    void this.background.endAll();
    if (this.running.size === 0) this.options.cgroups?.close();
  }

  private add(run: SessionRun): void {
    if (this.running.size === 0) process.on("exit", this.atExit);
    this.running.add(run);
    this.families.add(run);
  }

  private noteUsage({ cgroup, executionId }: SessionRun, { attempt, redriveId }: RunContext): void {
    const memoryMib = cgroup === undefined ? undefined : this.memory.release(cgroup);
    const cpuMs = cgroup === undefined ? undefined : cpuMsOf(cgroup);
    if (cpuMs !== undefined) this.usages.add(redriveId ?? executionId, attempt, { cpuMs, memoryMib });
  }

  /** What has not ended stays in the journal, for the next start. */
  private remove(run: SessionRun, hasEnded: boolean): void {
    if (!this.running.delete(run)) return;
    if (this.running.size === 0) process.off("exit", this.atExit);
    this.families.remove(run);
    // A later command can have got the same number, if background processes left their session.
    if (hasEnded && ![...this.running].some(({ session }) => session === run.session)) this.options.journal.remove(run.session);
    if (run.cgroup !== undefined) removeCgroup(run.cgroup);
    if (this.isClosed && this.running.size === 0) this.options.cgroups?.close();
  }

  /** Starts the gate that the command comes after. */
  private start(command: ShellCommand, context: RunContext, cgroup: string | undefined, saved: CheckpointFile): Started | Error {
    const { pipes, account } = this.options;
    const fds: number[] = [];
    try {
      const input = command.stdin === undefined ? undefined : pipes.input(command.stdin);
      if (input !== undefined) fds.push(input);
      const made = (["stdout", "stderr"] as const).map((stream) => {
        const pipe = pipes.output();
        if (pipe === undefined) return undefined;
        fds.push(pipe.writeFd);
        pipe.reader.on("data", (data: Uint8Array) => context.output.write(stream, data));
        return pipe;
      });
      const result = context.keepsResult === true ? pipes.resultFile(context.tokenCounter) : undefined;
      const upstream = context.upstream && pipes.upstreamFile(context.tokenCounter);
      if (upstream !== undefined) writeOwnFile(upstream, upstreamJson(context.upstream ?? []), account);
      saved.begin();
      const launcher = launcherFor(command, cgroup, account);
      const child = spawn("/bin/sh", launcher.argv, {
        ...launcher.options,
        env: environmentOf(this.environment, command.env, context, { result, upstream, checkpoint: saved.name }),
        detached: true,
        stdio: [input ?? "ignore", made[0]?.writeFd ?? "pipe", made[1]?.writeFd ?? "pipe", "pipe"],
      });
      child.stdout?.on("data", (data: Uint8Array) => context.output.write("stdout", data));
      child.stderr?.on("data", (data: Uint8Array) => context.output.write("stderr", data));
      return { child, outputs: made.flatMap((pipe) => pipe?.reader ?? []) };
    } catch (error) {
      return error instanceof Error ? error : new Error(String(error));
    } finally {
      for (const fd of fds) fs.closeSync(fd);
    }
  }

  /** Without a control group nobody holds it to its memory. */
  private async outcomeWithin(run: SessionRun, child: ChildProcess, context: RunContext): Promise<RunOutcome> {
    const { cgroup } = run;
    const { memoryMib } = context;
    if (memoryMib === undefined || cgroup === undefined) return this.outcomeOf(run, child, context);
    this.memory.hold(cgroup, memoryMib);
    const outcome = await this.outcomeOf(run, child, context);
    if (outcome.ok || !this.memory.usedMore(cgroup)) return outcome;
    return failedWith(`used more than ${memoryMib} MB, the limit set by resources.memory_mb`);
  }

  /** Notes the run, lets the command begin (S1), and waits for the end of its first process. */
  private outcomeOf(run: SessionRun, child: ChildProcess, { signal: aborted, codes, attempt }: RunContext): Promise<RunOutcome> {
    return new Promise((resolve) => {
      const stop = this.stopper(run, aborted);
      const refused = this.openGate(run, child, attempt);
      child.once("exit", (code, name) => {
        stop.cancel();
        if (refused !== undefined) resolve(refused);
        else if (code === null) resolve(failedWith(`killed by ${name}`));
        // A program that traps its stop signal can exit with 0 although its work isn't done.
        else if (aborted.aborted) resolve(failedWith(code === 0 ? messageOf(aborted.reason) : `exit code ${code}`));
        else resolve(exitOutcome(code, codes, this.memory.usedMore(run.cgroup ?? "")));
      });
    });
  }

  /** Returns why the command may not run. */
  private openGate(run: SessionRun, child: ChildProcess, attempt: number): RunOutcome | undefined {
    try {
      this.options.journal.add({ ...run, group: run.session });
    } catch (error) {
      signal(-run.session, "SIGKILL");
      return handedBack(error, attempt) ?? failedWith(`not started: cannot write the journal of running commands: ${messageOf(error)}`);
    }
    enterCgroup(run.session, run.cgroup, this.options.account);
    const gate = child.stdio[3];
    // A gate that was killed first cannot be written to; its exit says so.
    gate?.on("error", () => undefined);
    if (gate && "end" in gate) gate.end("go\n");
    return undefined;
  }

  /** TERM when the signal aborts, KILL after the grace (S2). */
  private stopper(run: SessionRun, aborted: AbortSignal): { cancel(): void } {
    let timer: { cancel(): void } | undefined;
    const stop = (): void => {
      terminate(run, this.families);
      timer = this.options.system.after(limits.killGraceMs, () => void signal(-run.session, "SIGKILL"));
    };
    aborted.addEventListener("abort", stop, { once: true });
    return {
      cancel() {
        aborted.removeEventListener("abort", stop);
        timer?.cancel();
      },
    };
  }

  /** What a command wrote is in its pipes when it exits, so one whole turn of the event loop reads it. */
  private readWhatIsThere(): Promise<void> {
    const { system } = this.options;
    return new Promise((resolve) => system.soon(() => system.soon(resolve)));
  }

  /** What is held open by a process that nobody could find is not waited for beyond the grace. */
  private async readToEnd(streams: readonly Stream[]): Promise<void> {
    const open = streams.filter((stream) => stream && !stream.closed);
    const grace = this.options.system.after(limits.killGraceMs, () => open.forEach((stream) => stream?.destroy()));
    await Promise.all(open.map((stream) => new Promise((resolve) => stream?.once("close", resolve))));
    grace.cancel();
  }
}

/** Node names the program when it is the folder that is missing. */
function whyNotStarted(child: ChildProcess, { cwd }: ShellCommand): Promise<string> {
  return new Promise((resolve) => child.once("error", (error: NodeJS.ErrnoException) => {
    const isFolder = error.code === "ENOENT" || error.code === "ENOTDIR";
    resolve(isFolder ? `cannot start in ${cwd}: no such directory` : `cannot start: ${error.message}`);
  }));
}
