// Stores a step's value or a checkpoint so that what JSON loses throws when it is read. Writing doesn't fail, since the work is done and
// most such values are never read. The job library imports this file, so it must load without Node.js.

/** An object's extra key. It has the names of the getters that were dropped, or what the object was. */
const LOST = "~pawl:lost";
const NUMBERS = ["NaN", "Infinity", "-Infinity"];
const OPAQUE_KINDS = new Set(
  `Map Set WeakMap WeakSet Promise Error DOMException RegExp ArrayBuffer DataView Blob File Request Response Headers ReadableStream FormData
URLSearchParams Generator AsyncGenerator`.split(/\s+/),
);
/** Promises, JSON and loggers look these up in any value. */
const PROBED: readonly PropertyKey[] = ["then", "toJSON", "constructor"];

type Loss = string | readonly string[];

/** What values that were read back have lost, in case they are stored again. */
const losses = new WeakMap<object, Loss>();
const gettersByClass = new WeakMap<object, readonly string[]>();

/** Names a value that JSON would turn into {} or null, or into nothing if it `isWhole`. */
export function lostKind(value: unknown, isWhole: boolean): string | undefined {
  if (typeof value === "number") return Number.isFinite(value) ? undefined : String(value);
  if (typeof value === "function" || typeof value === "symbol") return isWhole ? `a ${typeof value}` : undefined;
  if (typeof value !== "object" || value === null) return undefined;
  const [earlier, kind] = [losses.get(value), Object.prototype.toString.call(value).slice("[object ".length, -1)];
  if (typeof earlier === "string") return earlier;
  return OPAQUE_KINDS.has(kind) || kind.endsWith(" Iterator") ? `the type ${kind}` : undefined;
}

/** JSON keeps only an object's own fields, although the compiler promises its class's getters too. */
export function gettersOf(value: unknown): readonly string[] {
  const own = typeof value === "object" && value !== null ? (Object.getPrototypeOf(value) as object | null) : null;
  if (own === null || own === Object.prototype) return [];
  let names = gettersByClass.get(own);
  if (names === undefined) gettersByClass.set(own, (names = [...new Set(inheritedGetters(own))]));
  return names.filter((name) => !Object.hasOwn(value as object, name));
}

function inheritedGetters(prototype: object): string[] {
  const parent = Object.getPrototypeOf(prototype) as object | null;
  // The last prototype is that of all objects, in any realm.
  if (parent === null) return [];
  const own = Object.entries(Object.getOwnPropertyDescriptors(prototype)).flatMap(([name, { get }]) => (get === undefined ? [] : name));
  return [...own, ...inheritedGetters(parent)];
}

/** A replacer for JSON.stringify. Use a new one for each value. */
export function markingLosses(): (key: string, value: unknown) => unknown {
  // With one copy for each object, JSON.stringify still notices a circle.
  const copies = new Map<unknown, object>();
  return (key, value) => {
    const loss = lostKind(value, key === "") ?? losses.get(value as object) ?? gettersOf(value);
    if (loss.length === 0 || Array.isArray(value)) return value;
    if (!copies.has(value)) copies.set(value, { ...(value as object), [LOST]: loss });
    return copies.get(value);
  };
}

/** Parses JSON that may have marks. `what` names the value in errors. */
export function parseMarked(json: string, what: string): unknown {
  if (!json.includes(LOST)) return JSON.parse(json);
  return JSON.parse(json, (_, value: unknown) => {
    if (typeof value !== "object" || value === null || !(LOST in value)) return value;
    const { [LOST]: loss, ...fields } = value;
    if (typeof loss === "string") return NUMBERS.includes(loss) ? Number(loss) : lostValue(loss, what, fields);
    return Array.isArray(loss) ? withoutGetters(loss.map(String), what, fields) : value;
  });
}

/** Stands for a value of this `kind`. Reading anything but its `fields` throws. */
export function lostValue(kind: string, what: string, fields: object = {}): object {
  const get = (target: object, name: string | symbol): unknown => {
    const isRead = typeof name === "string" || name === Symbol.toPrimitive || name === Symbol.iterator;
    if (!isRead || Object.hasOwn(target, name) || PROBED.includes(name)) return Reflect.get(target, name);
    throw lostError(what, kind);
  };
  const value = new Proxy(fields, { get });
  losses.set(value, kind);
  return value;
}

function withoutGetters(names: readonly string[], what: string, fields: object): object {
  for (const name of names) {
    const get = (): never => {
      throw lostError(what, `the getter ${name}`);
    };
    const set = (value: unknown): void => void Object.defineProperty(fields, name, { value, enumerable: true, writable: true });
    // An earlier attempt may have assigned it.
    if (!Object.hasOwn(fields, name)) Object.defineProperty(fields, name, { get, set, configurable: true });
  }
  losses.set(fields, names);
  return fields;
}

function lostError(what: string, kind: string): TypeError {
  return new TypeError(`${what} lost data: JSON can't hold ${kind}; copy what you need into plain data`);
}

// Describes the getters that JSON drops of a class's instance.

const NAMED_MAX = 3;

export function lostGetters(value: unknown): string | undefined {
  const names = gettersOf(value);
  if (names.length === 0) return undefined;
  const listed = names.slice(0, NAMED_MAX).join(", ") + (names.length > NAMED_MAX ? ` and ${names.length - NAMED_MAX} more` : "");
  return `JSON drops the getters of the class ${(value as object).constructor?.name} (${listed}); copy what you need into a plain object`;
}
