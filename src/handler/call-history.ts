// What a workflow's handler has called in one attempt, compared with the step log: what was stopped (H45), what it never read, and what
// the log has that this code doesn't ask for.

import { stepLabel, type StoredStep } from "../definition/steps.ts";
import { waitLabel, type CallOutcome, type SignalOutcome, type StoppedCall, type WaitAtStart } from "../definition/workflows.ts";
import { stepErrorOf } from "./step-errors.ts";
import type { NumberedStep } from "./step-runtime.ts";
import type { WorkOutcome } from "./workflow-types.ts";
import { parseMarked } from "../base/lost-values.ts";

/** `after` is the position after the newest outcome that the handler had when it made the call. */
type Call = Pick<StoppedCall, "kind" | "name"> & { readonly after: number };

const NAMED_MAX = 3;

export class CallHistory {
  /** All keyed by label. A stopped call never begins, and never returns. */
  readonly made = new Map<string, Call>();
  readonly promises = new Map<string, CallPromise>();
  readonly stopped = new Map<string, StoppedCall>();
  private readonly stored: ReadonlyMap<string, NumberedStep>;
  private readonly waits: ReadonlyMap<string, WaitAtStart>;
  private changedTopics: string | undefined;

  constructor(stored: ReadonlyMap<string, NumberedStep>, waits: ReadonlyMap<string, WaitAtStart>) {
    this.stored = stored;
    this.waits = waits;
    for (const { kind, value } of stored.values()) if (kind === "sleep" && value !== "") this.stop(JSON.parse(value) as StoppedCall[]);
    for (const { stops = [] } of waits.values()) this.stop(stops);
  }

  stop(calls: readonly StoppedCall[]): void {
    for (const call of calls) this.stopped.set(stepLabel(call.kind, call.name), call);
  }

  /** Describes a call for a stop. A step is known to have had no effect only during a backoff. */
  toStop(label: string, isInFlight: boolean): StoppedCall {
    const wait = this.waits.get(label);
    const { kind, name } = this.made.get(label) ?? (wait as WaitAtStart);
    if (kind !== "step" && kind !== "retry") return { kind, name };
    return { kind: "step", name, ...((isInFlight || wait === undefined || wait.isUnknown) && { unknown: true }) };
  }

  /** The position after the newest outcome of any call so far. */
  get reach(): number {
    return Math.max(0, ...[...this.made.keys()].map((label) => (this.stored.get(label)?.position ?? -1) + 1));
  }

  /** By name. A step or child hides a wait of the same name. */
  outcomes(): Record<string, WorkOutcome> {
    const calls = [...this.made].sort(([, one], [, other]) => Number(isWork(one)) - Number(isWork(other)));
    const entries = calls.flatMap(([label, { kind, name }]): [string, WorkOutcome][] => {
      const stored = this.stored.get(label);
      if (stored === undefined) return [[name, { status: this.stopped.get(label)?.unknown ? "unknown" : "cancelled" }]];
      return kind === "sleep" && stored.value !== "" ? [] : [[name, outcomeOf(stored)]];
    });
    return Object.fromEntries(entries);
  }

  /** Names a call left `pending`. An async callback, as in `forEach`, awaits its call although nobody awaits the callback. */
  unfinished(pending: Iterable<string>, awaited: ReadonlySet<string>, given: number): string | undefined {
    for (const label of pending) {
      const after = this.made.get(label)?.after;
      if (label.startsWith("step")) return `the handler returned before ${label} succeeded`;
      // Without an outcome since the call, the child can't have lost a race.
      if (!awaited.has(label) || (label.startsWith("call") && after === given)) return `${label} was never awaited`;
    }
    return undefined;
  }

  /** Names a signal that the handler can't have read. It ended at the position `given`. */
  unread(awaited: ReadonlySet<string>, given: number): string | undefined {
    for (const [label, { kind, value, position }] of this.stored) {
      const isGiven = !this.stopped.has(label) && awaited.has(label) && position < given;
      if (kind === "signal" && value !== "" && !isGiven) return `${label} arrived, but was never read`;
    }
    return undefined;
  }

  /** The steps and children that earlier attempts began, and that this one hasn't asked for. */
  unaskedWork(): string[] {
    return [...this.stored.keys(), ...this.waits.keys()].filter((label) => isWorkLabel(label) && !this.made.has(label));
  }

  get hasChildren(): boolean {
    return [...this.stored.values(), ...this.waits.values()].some(({ kind }) => kind === "call");
  }

  compareTopics(label: string, asked: readonly string[] = []): void {
    const { topics = asked } = this.waits.get(label) ?? {};
    if (topics.every((topic) => asked.includes(topic)) && asked.every((topic) => topics.includes(topic))) return;
    this.changedTopics ??= `${label} still listens on ${topics.join(" or ")}, although the code now asks for ${asked.join(" or ")}`;
  }

  /** A handler that can only wait has made every call that earlier attempts made, unless its code has changed. */
  mismatch(): string | undefined {
    const labels = [...this.stored.values(), ...this.waits.values()].flatMap(({ kind, name }) => {
      return kind === "sleep" ? [] : kind === "retry" ? waitLabel({ kind, name }) : stepLabel(kind, name);
    });
    const unasked = labels.filter((label) => !this.made.has(label));
    if (unasked.length === 0) return this.changedTopics;
    return `the code didn't ask for ${listed(unasked)}, which an earlier attempt began`;
  }
}

export function isWorkLabel(label: string): boolean {
  return label.startsWith("step") || label.startsWith("call");
}

export function listed(labels: readonly string[]): string {
  return labels.slice(0, NAMED_MAX).join(", ") + (labels.length > NAMED_MAX ? ` and ${labels.length - NAMED_MAX} more` : "");
}

function isWork({ kind }: Pick<Call, "kind">): boolean {
  return kind === "step" || kind === "call";
}

function parsed(json = ""): unknown {
  return json === "" ? undefined : parseMarked(json, "a step");
}

function outcomeOf({ kind, name, value: json }: StoredStep): WorkOutcome {
  const value = parsed(json);
  if (kind === "failure") {
    const { outcome, message } = stepErrorOf(name, value);
    return { status: outcome === "unknown" ? outcome : "failed", error: message };
  }
  if (kind === "call") {
    const { status, result, error } = value as CallOutcome;
    if (status === "completed") return { status, value: parsed(result) };
    return { status: status === "failed" || status === "unknown" ? status : "cancelled", error };
  }
  const signal = kind === "signal" ? (value as SignalOutcome | undefined) : undefined;
  return { status: "completed", value: signal ? { topic: signal.topic, value: parsed(signal.value) } : value };
}

// The promise of a step or a wait, which knows whether anything waits for it. It settles in the same microtask as any subclass of Promise,
// and what `then` returns in the same as a plain promise. Otherwise a run that is under way could get another winner of a race.

type Callback<Result = unknown> = ((value: unknown) => Result | PromiseLike<Result>) | null | undefined;

let isDeriving = false;

export class CallPromise extends Promise<unknown> {
  onAwait: (() => void) | undefined;
  #isDerived = false;
  #hasWaiter = false;
  readonly #derived: CallPromise[] = [];

  static {
    // `await` and the functions of Promise all begin by reading this property.
    const get = function (this: object): unknown {
      if (!(#isDerived in this) || isDeriving) return CallPromise;
      this.#hasWaiter = true;
      this.onAwait?.();
      return this.#isDerived ? Promise : CallPromise;
    };
    Reflect.defineProperty(this.prototype, "constructor", { get });
  }

  static override get [Symbol.species](): PromiseConstructor {
    return isDeriving ? (CallPromise as PromiseConstructor) : Promise;
  }

  /** Whether anything waits for it, as opposed to only having attached a callback. */
  get hasWaiter(): boolean {
    return this.#hasWaiter || this.#derived.some((each) => each.hasWaiter);
  }

  /** Subscribes without counting as the handler. */
  observe<A, B>(onValue: Callback<A>, onError: Callback<B>): Promise<A | B> {
    isDeriving = true;
    const derived = super.then(onValue, onError);
    isDeriving = false;
    return derived;
  }

  // oxlint-disable-next-line unicorn/no-thenable -- it is a promise
  override then<A, B>(onValue?: Callback<A>, onError?: Callback<B>): Promise<A | B> {
    this.onAwait?.();
    const derived = this.observe(onValue, onError) as Promise<A | B> & CallPromise;
    derived.#isDerived = true;
    derived.onAwait = this.onAwait;
    this.#derived.push(derived);
    // An async function that returns this promise passes both.
    this.#hasWaiter ||= Boolean(onValue && onError);
    return derived;
  }
}
