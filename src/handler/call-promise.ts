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
