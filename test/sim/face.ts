// Owns: the simulated face of a node: "runs" what it is handed, for a while, with an outcome, and reports. It stands where the runner
// and user code stand in a real node, and notes every start for the judge.

import { resultOutcome } from "../../src/jobs/items.ts";
import { detailsOf } from "../../src/worker/startdetails.ts";
import type { ResultBatch, StartBatch, StopBatch } from "../../src/worker/types.ts";
import type { SavedHere } from "./checkpoints.ts";
import { judged } from "./warnings.ts";
import type { Process, World } from "./world.ts";

export type StartSeen = {
  readonly sequence: number;
  readonly token: number;
  readonly node: string;
  readonly atMs: number;
  /** What it was told that attempts before it saved. */
  readonly checkpoint?: SavedHere | undefined;
};
/** Says how far an attempt has got; calls back when that is saved. */
export type Save = (sequence: number, saved: SavedHere, done: () => void) => void;

export type FaceWeather = {
  failRate: number; slowRate: number; slowMs: number; hangMs: number; givesAllBack?: boolean; resultOf?: (sequence: number) => string;
  /** With this, nothing is given back or saved, and every attempt is reported here too. */
  plain?: { started(jobId: string, node: string): void; ended(jobId: string, isOver: boolean): void };
  /** Whether a node finds the target of a job with `wait_for_target` unreachable. */
  isCutOff?: (node: string) => boolean;
  /** Whether a job's attempts go on until their timeout. */
  hangs?: (jobId: string) => boolean;
};

/** One in so many attempts is given back, as if its target were away: by the token, so that it draws no number. */
const GIVEN_BACK_OF = 17;
const REST_MS = 1_234.5;
/** One in so many says how far it got, again and again while it runs. */
const SAVES_OF = 3;

type Attempt = { readonly token: number; startAtMs: number; done: boolean };

export class SimFace {
  private readonly world: World;
  private readonly process: Process;
  private readonly node: string;
  private readonly weather: FaceWeather;
  private readonly report: (batch: ResultBatch) => void;
  private readonly wallMs: () => number;
  private readonly started: (seen: StartSeen) => void;
  private readonly save: Save;
  private readonly attempts = new Map<number, Attempt>();
  private readonly stopped = new Set<number>();
  private readonly waiting = new Set<number>();
  /** Its thread does nothing any more. */
  isBlocked = false;

  constructor(
    world: World,
    process: Process,
    node: string,
    weather: FaceWeather,
    wallMs: () => number,
    report: (batch: ResultBatch) => void,
    started: (seen: StartSeen) => void,
    save: Save,
  ) {
    this.world = world;
    this.process = process;
    this.node = node;
    this.weather = weather;
    this.wallMs = wallMs;
    this.report = report;
    this.started = started;
    this.save = save;
  }

  start(batch: StartBatch): void {
    const { world } = this;
    if (this.weather.plain) return this.startPlain(batch, this.weather.plain);
    const lateMs = world.chance(0.02) ? this.weather.hangMs * world.random() : world.between(0, 2);
    for (let i = 0; i < batch.count; i++) {
      const sequence = batch.sequences[i] as number;
      const token = batch.tokens[i] as number;
      const timeoutMs = batch.timeoutsMs[i] as number;
      this.waiting.add(token);
      const isGivenBack = token % GIVEN_BACK_OF === 0 || this.weather.givesAllBack === true;
      const { checkpoint: told, waitsForTarget, jobId = "" } = detailsOf(batch.details, i, sequence) ?? {};
      if (waitsForTarget && this.weather.isCutOff?.(this.node)) {
        world.at(lateMs, () => this.refuse(sequence, token), this.process);
        continue;
      }
      const checkpoint = told === undefined ? undefined : (JSON.parse(told) as SavedHere);
      const seen = { sequence, token, node: this.node, checkpoint };
      world.at(lateMs, () => this.begin(seen, timeoutMs, batch.notAfterMs, isGivenBack, jobId), this.process);
    }
  }

  private startPlain({ sequences, tokens, details }: StartBatch, events: NonNullable<FaceWeather["plain"]>): void {
    if (this.isBlocked) return;
    for (const [i, sequence] of sequences.entries()) {
      const [jobId, startAtMs] = [detailsOf(details, i, sequence)?.jobId ?? "", this.wallMs()];
      this.started({ sequence, token: tokens[i] as number, node: this.node, atMs: this.world.nowMs });
      events.started(jobId, this.node);
      const end = (): void => {
        if (this.isBlocked) return;
        events.ended(jobId, true);
        this.result(sequence, tokens[i] as number, resultOutcome.completed, startAtMs, "");
      };
      this.world.at(this.world.between(1, 40), end, this.process);
    }
  }

  private begin(seen: Omit<StartSeen, "atMs">, timeoutMs: number, notAfterMs: number, isGivenBack: boolean, jobId: string): void {
    const { world, weather } = this;
    const { sequence, token } = seen;
    this.waiting.delete(token);
    const monotonicMs = this.process.monotonicMs(world.nowMs);
    if (monotonicMs > notAfterMs || this.stopped.has(token)) return this.result(sequence, token, resultOutcome.notStarted, 0, "");
    if (isGivenBack) return this.result(sequence, token, resultOutcome.notStarted, 0, "it rests", REST_MS);
    const startAtMs = this.wallMs();
    const attempt: Attempt = { token, startAtMs, done: false };
    this.attempts.set(sequence, attempt);
    this.started({ ...seen, atMs: world.nowMs });
    if (token % SAVES_OF === 0) this.saveOn(sequence, attempt, 1);
    const usualMs = world.chance(weather.slowRate) ? world.between(500, weather.slowMs) : world.between(0, 40);
    const durationMs = weather.hangs?.(jobId) === true ? Number.POSITIVE_INFINITY : usualMs;
    const failed = world.chance(weather.failRate);
    world.at(
      Math.min(durationMs, timeoutMs),
      () => {
        if (attempt.done) return;
        attempt.done = true;
        const outcome = durationMs > timeoutMs ? resultOutcome.timeout : failed ? resultOutcome.failed : resultOutcome.completed;
        const result = outcome === resultOutcome.completed ? (weather.resultOf?.(sequence) ?? "") : "";
        const [told, text] = judged(token, outcome, failed ? "it failed" : result);
        this.result(sequence, token, told, startAtMs, text);
      },
      this.process,
    );
  }

  private refuse(sequence: number, token: number): void {
    this.waiting.delete(token);
    this.result(sequence, token, resultOutcome.unsent, this.wallMs(), "connection refused");
  }

  private saveOn(sequence: number, attempt: Attempt, n: number): void {
    if (attempt.done) return;
    this.save(sequence, { token: attempt.token, n }, () => this.saveOn(sequence, attempt, n + 1));
  }

  /** Whether an execution is under way here. */
  runs(sequence: number): boolean {
    return this.attempts.get(sequence)?.done === false;
  }

  /** Whether an attempt is here: waiting to begin, running, or ended and not yet reported. */
  holds(sequence: number, token: number): boolean {
    return this.attempts.get(sequence)?.token === token || this.waiting.has(token);
  }

  stop(batch: StopBatch): void {
    batch.sequences.forEach((sequence, i) => {
      const token = batch.tokens[i] as number;
      const attempt = this.attempts.get(sequence);
      if (!attempt || attempt.token !== token || attempt.done) return void this.stopped.add(token);
      attempt.done = true;
      this.world.at(
        this.world.between(0, 20),
        () => this.result(sequence, token, resultOutcome.cancelled, attempt.startAtMs, ""),
        this.process,
      );
    });
  }

  private result(sequence: number, token: number, outcome: number, startAtMs: number, error: string, waitMs = 0): void {
    this.report({
      count: 1,
      sequences: Float64Array.of(sequence),
      tokens: Float64Array.of(token),
      outcomes: Uint8Array.of(outcome),
      startAtMs: Float64Array.of(startAtMs),
      endAtMs: Float64Array.of(startAtMs === 0 ? 0 : this.wallMs()),
      ...(waitMs === 0 ? {} : { retryAtMs: Float64Array.of(waitMs) }),
      texts: error === "" ? undefined : [error],
    });
  }
}
