// Lets pruning go on after the store has refused one file, as under a retention policy. An outage still stops it.

import { PawlError } from "../../base/errors.ts";

export class StoreRefusals {
  private first: PawlError | undefined;

  /** Returns undefined if the store refused. */
  async despite<T>(act: () => Promise<T>): Promise<T | undefined> {
    try {
      return await act();
    } catch (error) {
      if (!(error instanceof PawlError) || error.code === "unavailable") throw error;
      this.first ??= error;
      return undefined;
    }
  }

  throwFirst(): void {
    if (this.first !== undefined) throw this.first;
  }
}
