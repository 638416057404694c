// The node services that worker connections depend on.

import type { SavedProgress } from "../../jobs/about.ts";
import type { EndedTokens, PodWrite } from "../../jobs/pods/types.ts";
import type { Investigate } from "../alerts/context.ts";
import type { OutputSink } from "../executor.ts";
import type { SendSteps } from "../../handler/step-batches.ts";
import type { FromWorker, ToWorker } from "./messages.ts";
import type { LiveReport } from "../../jobs/results.ts";

export interface WorkerDoor {
  /** Throws if this node can't serve workers because it is stopping or lacks the cluster key. */
  needReady(): void;
  tell(messages: readonly FromWorker[]): void;
  /** `onMessages` receives messages for workers. `onHeartbeat` is called when an attempt's heartbeat arrives. */
  listen(onMessages: (messages: readonly ToWorker[]) => void, onHeartbeat: (executionId: string, token: number) => void): void;
  openSecret(namespace: string, name: string, ciphertext: string): string | undefined;
  /** Resolves once the checkpoint is committed. */
  save(executionId: string, token: number, progress: SavedProgress): Promise<void>;
  readonly storeSteps: SendSteps;
  writePod(write: PodWrite): Promise<unknown>;
  endedTokens(tokens: readonly string[]): Promise<EndedTokens | undefined>;
  progress(report: LiveReport): void;
  output(executionId: string, attempt: number, keepMs?: number): OutputSink;
  readonly investigate: Investigate;
}
