// Goes on at once with a value that is already there. Unlike `await`, that stays inside a caller's synchronous transaction.

export type Eventually<T> = T | PromiseLike<T>;

export function isPending<T>(value: Eventually<T>): value is PromiseLike<T> {
  return typeof (value as Partial<PromiseLike<T>> | undefined)?.then === "function";
}

export function andThen<T, Next>(value: Eventually<T>, next: (value: T) => Eventually<Next>): Eventually<Next> {
  return isPending(value) ? value.then(next) : next(value);
}

export function both<A, B>(first: Eventually<A>, second: Eventually<B>): Eventually<readonly [A, B]> {
  return isPending(first) || isPending(second) ? Promise.all([first, second]) : [first, second];
}
