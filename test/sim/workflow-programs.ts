// Random workflows for the simulator: how they are drawn, and the handler that performs them with the real library.

import { stopWork, type JobDefinition, type WorkflowContext, type WorkOutcome } from "../../src/library/exports.ts";
import type { World } from "./world.ts";

export const FLOW_TYPE = "flow";
export const LEAF_TYPE = "leaf";
/** The topic of all "wait" actions. */
export const TOPIC = "go";
export const FOREVER_MS = 300 * 86_400_000;
const DEPTH_MAX = 2;

const kinds = [
  "step",
  "parallel",
  "caught",
  "timeout",
  "uncaught",
  "race",
  "race",
  "race",
  "wait",
  "wait",
  "call",
  "call",
  "deadline",
  "siblings",
  "outside",
] as const;
const racers = ["step", "sleep", "signal", "call"] as const;

/** A child is a plain job, or has actions of its own. Only a cancellation ends one that is "endless". */
type Child = "leaf" | "endless" | readonly Action[];
export type Action = { readonly kind: (typeof kinds)[number]; readonly ms: number; readonly child?: Child; readonly without?: string };

export function drawActions(world: World, depth = 0): Action[] {
  return Array.from({ length: world.between(1, 6 - 1.5 * depth) }, () => {
    const kind = world.pick(kinds);
    const ms = kind === "wait" && world.chance(0.5) ? FOREVER_MS : Math.round(world.between(0, world.pick([100, 2_000])));
    if (kind !== "race" && kind !== "call" && kind !== "deadline") return { kind, ms };
    const own = depth < DEPTH_MAX && world.chance(0.5) ? drawActions(world, depth + 1) : "leaf";
    return { kind, ms, child: kind !== "call" && world.chance(0.3) ? "endless" : own, without: world.pick(racers) };
  });
}

/** What a handler tells the ledger, and how its steps behave. */
export type Witness = {
  work(name: string, key: string, failRate: number): Promise<string>;
  /** `tries` is how many the step may use. */
  saw(name: string, outcome: { readonly value: unknown } | { readonly error: unknown }, tries?: number): void;
  /** Whether the code outside a step throws. */
  isUnlucky(): boolean;
  chose(fork: string, branch: string): void;
  stopped(name: string, outcomes: Readonly<Record<string, WorkOutcome>>): void;
};

const flow = { type: FLOW_TYPE, options: {} } as JobDefinition<readonly Action[] | "endless">;
const leaf = { type: LEAF_TYPE, options: {} } as JobDefinition<"leaf">;

export class Performer {
  private readonly context: WorkflowContext;
  private readonly witness: Witness;

  constructor(context: WorkflowContext, witness: Witness) {
    this.context = context;
    this.witness = witness;
  }

  async perform(actions: readonly Action[] | "endless"): Promise<void> {
    if (actions === "endless") return this.context.sleep("forever", FOREVER_MS);
    for (const [at, action] of actions.entries()) await this.one(`${action.kind}-${at}`, action);
  }

  private one(name: string, action: Action): Promise<unknown> {
    const { kind, ms } = action;
    if (kind === "step") return this.step(name);
    if (kind === "parallel") return Promise.all([this.step(`${name}a`), this.sleep(name, ms).then(() => this.step(`${name}b`))]);
    if (kind === "caught") return this.saga(name, this.step(name, 0.7, 2));
    if (kind === "timeout") return this.saga(name, this.step(name, 0.5, 1, 5));
    if (kind === "uncaught") return ms % 2 === 0 ? this.step(name, 0.4, 1) : this.call(name, "leaf");
    if (kind === "wait") return this.watched(name, this.context.waitFor(name, { on: TOPIC, timeout: ms }));
    if (kind === "siblings") return this.siblings(name);
    if (kind === "outside") return this.witness.isUnlucky() ? Promise.reject(new Error("outside")) : Promise.resolve();
    if (kind === "race") return this.race(name, action);
    return this.saga(name, this.call(name, action.child, kind === "deadline" ? ms : undefined));
  }

  private async saga(name: string, risky: Promise<unknown>): Promise<void> {
    try {
      await risky.then(
        () => this.branch(name, "ship"),
        () => this.branch(name, "refund"),
      );
    } finally {
      await this.step(`${name}-tidy`);
    }
  }

  private async siblings(name: string): Promise<void> {
    const parcel = this.step(`${name}-pack`).then(() => this.step(`${name}-ship`));
    await Promise.all([parcel, this.step(`${name}-invoice`, 0.7, 1)]).catch(() => this.step(`${name}-undo`));
  }

  private async race(name: string, { ms, child, without }: Action): Promise<void> {
    const begin = {
      step: () => this.step(`${name}-step`),
      sleep: () => this.sleep(name, ms),
      signal: () => this.watched(name, this.context.waitFor(name, { timeout: FOREVER_MS })),
      call: () => this.call(`${name}-call`, child).catch(() => undefined),
    };
    // The step or the sleep always takes part, so every race ends.
    const own = racers.filter((racer) => racer !== without).map((racer) => begin[racer]().then(() => racer));
    const winner = await Promise.race(own);
    if (ms % 2 === 0) this.witness.stopped(`${name}-stop`, await stopWork(this.context, `${name}-stop`));
    await this.branch(name, winner);
  }

  private branch(fork: string, branch: string): Promise<unknown> {
    this.witness.chose(fork, branch);
    return this.step(`${fork}-then-${branch}`);
  }

  private step(name: string, failRate = 0.15, attempts = 100, timeout?: number): Promise<unknown> {
    const options = { retry: { attempts, delay: 200, backoff: "fixed" }, timeout } as const;
    const promise = this.context.step(name, ({ key }) => this.witness.work(name, key, failRate), options);
    return this.watched(name, promise, attempts);
  }

  private sleep(name: string, ms: number): Promise<unknown> {
    return this.watched(`${name}-sleep`, this.context.sleep(`${name}-sleep`, ms));
  }

  private call(name: string, child: Child = "leaf", deadline?: number): Promise<unknown> {
    const options = { deadline, timeout: "5s", retry: { attempts: 1 } };
    const { call } = this.context;
    return this.watched(name, child === "leaf" ? call(name, leaf, child, options) : call(name, flow, child, options));
  }

  private watched(name: string, promise: Promise<unknown>, tries?: number): Promise<unknown> {
    promise.then(
      (value) => this.witness.saw(name, { value }, tries),
      (error: unknown) => this.witness.saw(name, { error }, tries),
    );
    return promise;
  }
}
