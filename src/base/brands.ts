// Makes `instanceof` work when a program loads several copies of an error class, for example from both pawl-jobs and pawl/testing.

/** Makes `instanceof` accept instances of every copy of these classes. */
export function shareAcrossCopies(classes: Readonly<Record<string, { readonly prototype: object }>>): void {
  for (const [name, own] of Object.entries(classes)) {
    const brand = Symbol.for(`pawl.${name}`);
    Object.defineProperty(own.prototype, brand, { value: true });
    Object.defineProperty(own, Symbol.hasInstance, {
      value(this: unknown, value: unknown): boolean {
        if (this !== own) return Function.prototype[Symbol.hasInstance].call(this, value);
        return typeof value === "object" && value !== null && brand in value;
      },
    });
  }
}
