// JSON keeps only an object's own fields, although the compiler promises its class's getters too.

/** Classes without getters. */
const plain = new WeakSet<object>();
const NAMED_MAX = 3;

/** Describes what JSON drops of this value. */
export function lostGetters(value: unknown): string | undefined {
  if (typeof value !== "object" || value === null) return undefined;
  const own = Object.getPrototypeOf(value) as object | null;
  if (own === null || own === Object.prototype || plain.has(own)) return undefined;
  const names: string[] = [];
  // The last prototype is that of all objects, in any realm.
  for (let each = own; Object.getPrototypeOf(each) !== null; each = Object.getPrototypeOf(each) as object) {
    for (const [name, { get }] of Object.entries(Object.getOwnPropertyDescriptors(each))) {
      if (get !== undefined && !Object.hasOwn(value, name)) names.push(name);
    }
  }
  if (names.length === 0) return void plain.add(own);
  const listed = names.slice(0, NAMED_MAX).join(", ") + (names.length > NAMED_MAX ? ` and ${names.length - NAMED_MAX} more` : "");
  return `JSON drops the getters of the class ${own.constructor?.name} (${listed}); copy what you need into a plain object`;
}
