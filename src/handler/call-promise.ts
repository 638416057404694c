// The promise of a workflow's call, which knows whether the handler has read its value. `Promise.race` subscribes to its losers too, so
// having a subscriber isn't enough.
// - It settles in the same microtask as any subclass of Promise, and what `then` returns in the same as a plain promise. Otherwise a run
//   that is under way could get another winner.
// - Whatever it doesn't recognize counts as a reader.

import { orElse } from "../base/values.ts";

type Callback<Result = unknown> = ((value: unknown) => Result | PromiseLike<Result>) | null | undefined;
type Contest = "race" | "any" | "all";

const BUILT_IN_CALLER = /^.*\n(?: +at \w+\.resolve \(<anonymous>\)\n)? +at \w+\.(race|any|all|finally) \(<anonymous>\)/;
/** The members of a contest share the function that ends it. These have been called. */
const decided = new WeakSet<object>();
const wonByWork = new WeakSet<object>();

export class CallPromise extends Promise<unknown> {
  onAwait: (() => void) | undefined;
  /** Whether it stands for a step or a child, as opposed to a wait. */
  isWork = false;
  #isDerived = false;
  #isDeriving = false;
  #entering: Contest | undefined;
  #hasWaiter = false;
  #hasReader = false;
  #hasCallbackWithValue = false;
  readonly #derived: CallPromise[] = [];

  static {
    // `await` and the functions of Promise all begin by reading this property.
    const get = function (this: object): unknown {
      if (!(#isDeriving in this) || this.#isDeriving) return CallPromise;
      const caller = builtInCallerOf(get);
      if (caller === "finally") return Promise;
      this.#hasWaiter = true;
      this.#hasReader ||= caller === undefined;
      this.#entering = caller;
      return caller !== undefined || this.#isDerived ? Promise : CallPromise;
    };
    Reflect.defineProperty(this.prototype, "constructor", { get });
  }

  /** Whether anything waits for it, as opposed to only having attached a callback. */
  get hasWaiter(): boolean {
    return this.#hasWaiter || this.#derived.some((each) => each.hasWaiter);
  }

  /** Whether its value has only reached contests that were already decided. A callback that takes the value may have kept it. */
  hasLost(trustsCallbacks: boolean): boolean {
    if (this.#hasReader || (trustsCallbacks && this.#hasCallbackWithValue)) return false;
    return this.hasWaiter && this.#derived.every((each) => each.hasLost(trustsCallbacks));
  }

  /** Subscribes without counting as a reader. */
  observe<A, B>(onValue: Callback<A>, onError: Callback<B>): Promise<A | B> {
    this.#isDeriving = true;
    const derived = super.then(onValue, onError);
    this.#isDeriving = false;
    return derived;
  }

  // oxlint-disable-next-line unicorn/no-thenable -- it is a promise
  override then<A, B>(onValue?: Callback<A>, onError?: Callback<B>): Promise<A | B> {
    const contest = this.#entering;
    this.#entering = undefined;
    this.onAwait?.();
    if (contest !== undefined && onValue && onError) return this.#enter(contest, onValue, onError) as Promise<A | B>;
    const derived = this.observe(onValue, onError) as Promise<A | B> & CallPromise;
    derived.#isDerived = true;
    derived.isWork = this.isWork;
    this.#derived.push(derived);
    // An async function that returns this promise passes both.
    this.#hasWaiter ||= Boolean(onValue && onError);
    this.#hasCallbackWithValue ||= Boolean(onValue?.length);
    return derived;
  }

  #enter(contest: Contest, onValue: NonNullable<Callback>, onError: NonNullable<Callback>): Promise<unknown> {
    const shared = contest === "any" ? onValue : onError;
    const fulfil = (value: unknown): void => {
      const isTaken = contest === "all" ? (onValue(value), true) : resolvesWith(onValue, value);
      this.#hasReader ||= isTaken && !decided.has(shared);
      // A loser's own callback has dealt with it if it frees a place in a pool, or takes a signal and passes nothing on.
      this.#hasReader ||= this.#isDerived && (this.isWork ? wonByWork.has(shared) : value === undefined);
      if (contest === "all" || decided.has(shared)) return;
      decided.add(shared);
      if (this.isWork) wonByWork.add(shared);
    };
    const reject = (error: unknown): void => {
      this.#hasReader ||= !decided.has(shared);
      if (contest !== "any") decided.add(shared);
      onError(error);
    };
    // oxlint-disable-next-line unicorn/no-thenable -- this is how a contest wraps a subclass
    return this.#isDerived ? this.observe(fulfil, reject) : Promise.resolve({ then: this.observe.bind(this) }).then(fulfil, reject);
  }
}

function builtInCallerOf(callee: () => unknown): Contest | "finally" | undefined {
  const { stackTraceLimit } = Error;
  const trace = { stack: "" };
  Reflect.set(Error, "stackTraceLimit", 2);
  const caller = orElse(() => (Error.captureStackTrace(trace, callee), BUILT_IN_CALLER.exec(trace.stack)?.[1]), undefined);
  Reflect.set(Error, "stackTraceLimit", stackTraceLimit);
  return caller as Contest | "finally" | undefined;
}

/** A promise looks for its value's `then` only if it is still open. That reveals a race that some other kind of promise has won. */
function resolvesWith(resolve: (value: unknown) => unknown, value: unknown): boolean {
  let isOpen = false;
  const probe = { configurable: true, get: () => void (isOpen = true) };
  // oxlint-disable-next-line unicorn/no-thenable -- it yields undefined, and is removed at once
  const isProbed = typeof value === "object" && value !== null && !("then" in value) && Reflect.defineProperty(value, "then", probe);
  resolve(value);
  if (isProbed) Reflect.deleteProperty(value, "then");
  return isOpen || !isProbed;
}
