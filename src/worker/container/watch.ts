// Monitors Docker or Podman. While the engine is down, this node takes no container jobs. Periodic sweeps remove the containers whose
// attempts have ended (H6h).

import { messageOf } from "../../base/errors.ts";
import { limits } from "../../limits.ts";
import type { System, Timer } from "../../system.ts";
import type { ExecutorHost, Logger, RunContext } from "../executor.ts";
import { isOutage, type Engine } from "./engine.ts";
import { isCreatedBy, isCreatorAlive, isOrphan, listContainers, removeContainer, type ListedContainer, type Owner } from "./owner.ts";

export type EngineOptions = { readonly system: System; readonly engine: Engine; readonly owner: Owner; readonly logger: Logger };

export class EngineWatch {
  /** The attempts running in this process. If we created a container that belongs to none of them, it counts as abandoned. */
  readonly attempts = new Set<Pick<RunContext, "executionId" | "token">>();
  isUp = true;
  private readonly options: EngineOptions;
  private host: ExecutorHost | undefined;
  private timer: Timer | undefined;
  private isFirstSweep = true;
  private sweptAtMs = Number.NEGATIVE_INFINITY;
  /** Whether the last sweep saw containers whose creator may be dead. */
  private hasSuspects = false;
  private lastSweep = Promise.resolve(true);
  private isSweepQueued = false;

  constructor(options: EngineOptions) {
    this.options = options;
  }

  get outageText(): string {
    const { socket, isDenied } = this.options.engine;
    return `can't reach Docker or Podman at ${socket}${isDenied ? " (permission denied)" : ""}`;
  }

  open(host: ExecutorHost): void {
    this.host = host;
    host.setOffered(this.isUp);
    this.scheduleCheck();
  }

  close(): void {
    this.host = undefined;
    this.timer?.cancel();
  }

  /** Pings the engine. After an outage, removes the containers of lost attempts before the node takes container jobs again. */
  async check(timeoutMs: number): Promise<void> {
    const { engine, system } = this.options;
    if (!(await engine.answers(timeoutMs))) this.setUp(false);
    else if (!this.isUp) this.setUp(await this.sweep());
    else if (system.monotonicMs() - this.sweptAtMs >= limits.containerSweepMs && !(await this.sweep())) this.setUp(false);
  }

  setUp(isUp: boolean): void {
    if (isUp === this.isUp) return;
    const { engine, logger } = this.options;
    this.isUp = isUp;
    if (isUp) logger.info({}, `Docker or Podman at ${engine.socket} is back: this node takes container jobs again`);
    else logger.warn({}, `${this.outageText}: this node takes no container jobs until it responds`);
    this.host?.setOffered(isUp);
  }

  /**
   * Before an attempt starts, removes any containers that a dead node left running. This matters for first attempts as well as retries,
   * because a leftover container may belong to a run with the same concurrency key.
   */
  async clearWayFor({ attempt }: RunContext): Promise<void> {
    if (this.isUp && (attempt > 1 || this.hasSuspects) && !(await this.sweep())) this.setUp(false);
  }

  /**
   * Removes abandoned containers, and returns whether the engine responded. A sweep that is already running may have an outdated list of
   * containers, so callers wait for the next sweep, which they all share.
   */
  private sweep(): Promise<boolean> {
    if (this.isSweepQueued) return this.lastSweep;
    this.isSweepQueued = true;
    this.lastSweep = this.lastSweep.then(() => this.sweepNow());
    return this.lastSweep;
  }

  private scheduleCheck(): void {
    if (this.host === undefined) return;
    const check = (): void => void this.check(limits.enginePingTimeoutMs).then(() => this.scheduleCheck());
    this.timer = this.options.system.after(limits.enginePingMs, check);
  }

  private async sweepNow(): Promise<boolean> {
    const { engine, owner, system, logger } = this.options;
    this.isSweepQueued = false;
    this.sweptAtMs = system.monotonicMs();
    try {
      const all = await listContainers(engine);
      const orphans = this.isFirstSweep ? all.filter(({ labels }) => isOrphan(labels, owner, true)) : [];
      await this.remove(orphans, "removed a container left behind by an earlier process");
      const abandoned = await this.abandonedAmong(all.filter((each) => !orphans.includes(each)));
      await this.remove(abandoned, "removed a container whose attempt has ended");
    } catch (error) {
      if (isOutage(error)) return false;
      logger.error({ reason: messageOf(error) }, "failed to list containers");
    }
    this.isFirstSweep = false;
    return true;
  }

  private async abandonedAmong(all: readonly ListedContainer[]): Promise<ListedContainer[]> {
    const { owner } = this.options;
    const attempts = Map.groupBy(this.attempts, ({ executionId }) => executionId);
    const tokensOf = ({ executionId }: ListedContainer): string[] => attempts.get(executionId)?.map(({ token }) => token) ?? [];
    const isRetried = (container: ListedContainer): boolean => tokensOf(container).some((token) => BigInt(token) > BigInt(container.token));
    const own = all.filter((each) => isCreatedBy(each.labels, owner) && (!tokensOf(each).includes(each.token) || isRetried(each)));
    // Other live processes remove their own containers. The exception is a run that is being retried here, since the retry can't wait.
    const suspects = all.filter((each) => !isCreatedBy(each.labels, owner) && (isRetried(each) || !isCreatorAlive(each.labels, owner)));
    this.hasSuspects = suspects.length > 0;
    const answer = this.hasSuspects ? await this.host?.endedTokens(suspects.map(({ token }) => token)) : undefined;
    const ended = suspects.filter((container) => {
      const { labels, token, executionId } = container;
      // If this cluster was restored from a backup, the original cluster uses the same execution ids and may still be running the attempt.
      const mayBeInherited = answer === undefined || BigInt(token) <= BigInt(answer.inheritedUpTo ?? -1);
      if (mayBeInherited && isCreatorAlive(labels, owner) !== false) return false;
      return isRetried(container) || (answer?.ended.includes(token) && executionId.startsWith(`${answer.idSpace}-`));
    });
    return [...own, ...ended];
  }

  /** If the engine refuses to remove a container, the error is only logged, so that it doesn't block other removals or new runs. */
  private async remove(containers: readonly ListedContainer[], message: string): Promise<void> {
    const { engine, logger } = this.options;
    const removals = containers.map(async ({ id, jobId, executionId }) => {
      try {
        if (await removeContainer(engine, id)) logger.warn({ jobId, executionId }, message);
      } catch (error) {
        if (isOutage(error)) throw error;
        logger.error({ jobId, executionId, container: id, reason: messageOf(error) }, "failed to remove a container");
      }
    });
    await Promise.all(removals);
  }
}
