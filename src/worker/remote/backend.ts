// Owns: what the connections of workers need of the node behind them, as api/workers/websockets.ts is handed it.

import type { SavedProgress } from "../../jobs/about.ts";
import type { Investigate } from "../alerts/context.ts";
import type { OutputSink } from "../executor.ts";
import type { FromWorker, ToWorker } from "./messages.ts";

export interface WorkerDoor {
  /** Throws why workers cannot be given what their jobs need: this node stops, or has not the cluster's key. */
  needReady(): void;
  tell(messages: readonly FromWorker[]): void;
  /** `take` hears what is for workers, `heard` that somebody says an attempt is alive. */
  listen(take: (messages: readonly ToWorker[]) => void, heard: (executionId: string, token: number) => void): void;
  openSecret(namespace: string, name: string, ciphertext: string): string | undefined;
  /** Resolves when a majority has it. */
  save(executionId: string, token: number, progress: SavedProgress): Promise<void>;
  output(executionId: string, attempt: number, keepMs?: number): OutputSink;
  readonly investigate: Investigate;
}
