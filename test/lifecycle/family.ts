// A family three deep: an order calls a parcel, which calls a shipment. Each writes what it does in a ledger.

import type { JobDefinition, WorkflowContext } from "../../src/library/index.ts";
import { Application, inTurn, library } from "./application.ts";

export const members = ["order", "parcel", "shipment"] as const;
export type Member = (typeof members)[number];
/** Who refunds after a failure, and where. */
export const refunds = ["nobody", "order catch", "order onFailure", "parcel catch", "parcel onFailure"] as const;
/** The shipment's state when the moves begin. */
export const starts = ["running", "retrying", "sleeping", "failed"] as const;

type Request = readonly [method: string, path: string, body?: object];
type Action = { readonly byId?: Request; readonly inBulk?: object };

const redrive = (steps: string): Action => ({
  byId: ["POST", "/dead-letters/JOB/redrive", { steps }],
  inBulk: { action: "redrive", steps },
});
const simple = (action: string): Action => ({ byId: ["POST", `/jobs/JOB/${action}`], inBulk: { action } });
const actions = {
  cancel: { byId: ["DELETE", "/jobs/JOB?finished=leave"], inBulk: { action: "cancel" } },
  "cancel and stop": { byId: ["DELETE", "/jobs/JOB?finished=leave&running=cancel"], inBulk: { action: "cancel", running: "cancel" } },
  delete: { byId: ["DELETE", "/jobs/JOB"] },
  "stop the run": { byId: ["POST", "/executions/RUN/cancel"] },
  pause: simple("pause"),
  resume: simple("resume"),
  wake: simple("wake"),
  trigger: simple("trigger"),
  update: { byId: ["PUT", "/jobs/JOB", { description: "changed" }] },
  signal: { byId: ["POST", "/jobs/JOB/signal", { topic: "news" }] },
  redrive: redrive("resume"),
  "redrive afresh": redrive("fresh"),
  "set aside": { byId: ["DELETE", "/dead-letters/JOB"], inBulk: { action: "put_aside" } },
  erase: { byId: ["POST", "/erasures", { job_id: "JOB" }] },
  /** The member has a `keep`, and that time passes. */
  expire: {},
} as const satisfies Record<string, Action>;

export type Move = readonly [action: keyof typeof actions, target: Member | "all", how: "by id" | "in bulk"];
export type FamilyCase = {
  readonly refund: (typeof refunds)[number];
  readonly start: (typeof starts)[number];
  readonly moves: readonly Move[];
};

export const familyMoves: readonly Move[] = (Object.keys(actions) as Move[0][]).flatMap((name) => [
  ...members.map((member): Move => [name, member, "by id"]),
  ...("inBulk" in actions[name] ? [...members, "all" as const].map((target): Move => [name, target, "in bulk"]) : []),
]);

/** What followed from a move. `effects` are like "order step", "parcel catch" or "shipment onCancel". */
export type Turn = { readonly reply: string; readonly effects: readonly string[]; readonly statuses: Readonly<Record<Member, string>> };
export type Story = {
  readonly start: Turn;
  readonly moves: readonly Turn[];
  /** After every wait has ended. */
  readonly end: Turn;
  /** After an operator has resumed the order, if it was a dead letter that nobody had refunded. */
  readonly rescue: Turn | undefined;
  readonly unfinishedRuns: number;
};

export type MemberIds = ReadonlyMap<string, { readonly jobId: string; readonly executionId: string }>;
/** Looks at the cluster just before a move. */
export type Onlooker = (app: Application, ids: MemberIds, move: Move) => Promise<void>;

const labels = { customer: "7" };

class Family {
  private readonly given: FamilyCase;
  private readonly isAged: boolean;
  private readonly ids = new Map<string, { readonly jobId: string; readonly executionId: string }>();
  private readonly effects: string[] = [];
  private isOutage = true;
  private app!: Application;

  constructor(given: FamilyCase, isAged: boolean) {
    this.given = given;
    this.isAged = isAged;
  }

  private note(effect: string): () => void {
    return () => void this.effects.push(effect);
  }

  private settingsOf(member: Member): object {
    const { refund, moves } = this.given;
    return {
      retry: { delay: "30m", maxDelay: "30m", jitter: 0 },
      onCancel: this.note(`${member} onCancel`),
      ...(refund === `${member} onFailure` && { onFailure: this.note(refund) }),
      ...(moves.some(([action, target]) => action === "expire" && target === member) && { keep: { completed: "5m", failed: "5m" } }),
    };
  }

  private parent(member: Member, child: JobDefinition): JobDefinition {
    const run = async (_: unknown, context: WorkflowContext): Promise<void> => {
      this.ids.set(member, context);
      await context.step("step", this.note(`${member} step`));
      // Meanwhile, an aged cluster frees a lower row for the child.
      await context.sleep("pause", "1.5s");
      try {
        await context.call("child", child);
      } catch (error) {
        if (this.given.refund !== `${member} catch` || !(error instanceof library.JobFailed)) throw error;
        await context.step("refund", this.note(`${member} catch`));
      }
    };
    return library.defineWorkflow(member, { ...this.settingsOf(member), run });
  }

  private shipment(): JobDefinition {
    return library.defineJob("shipment", {
      ...this.settingsOf("shipment"),
      run: async (_: unknown, context) => {
        const state = this.isOutage && this.given.start;
        this.ids.set("shipment", context);
        if (state === "failed") throw new library.GiveUp("closed");
        if (state === "retrying") throw new Error("busy");
        if (state === "running") await this.app.pawl.delay("2m", { signal: context.signal });
        if (state === "sleeping") await context.sleep("night", "30m");
        this.effects.push("shipment step");
      },
    });
  }

  private async byId(member: string, request: Request): Promise<string> {
    const { jobId = "", executionId = "" } = this.ids.get(member) ?? {};
    const filled = JSON.parse(JSON.stringify(request).replace("JOB", jobId).replace("RUN", executionId)) as Request;
    const reply = await this.app.send(...filled);
    return typeof reply["status"] === "number" ? "refused" : (reply["warnings"] ?? reply["warning"]) ? "warned" : "done";
  }

  private async move([name, target, how]: Move, look: Onlooker | undefined): Promise<Turn> {
    const { byId, inBulk }: Action = actions[name];
    await look?.(this.app, this.ids, [name, target, how]);
    if (byId === undefined) return this.app.passMinutes(12).then(() => this.turn("done"));
    if (how === "by id") return this.turn(await this.byId(target, byId));
    // At this rate, each member has time to hear what became of the one before.
    const select = target === "all" ? { labels } : { job_type: target };
    await this.app.pawl.client.operations.begin({ ...inBulk, select, rate: 1 } as never);
    return this.turn("begun");
  }

  private async turn(reply: string, duration = "20s"): Promise<Turn> {
    await this.app.pawl.advance(500);
    if (this.isAged) this.app.restart();
    await this.app.pawl.advance(duration);
    const statuses = { order: "", parcel: "", shipment: "" };
    for (const member of members) statuses[member] = String((await this.app.send("GET", `/jobs/${this.ids.get(member)?.jobId}`))["status"]);
    return { reply, effects: this.effects.splice(0), statuses };
  }

  /** Resumes the order, and only if that isn't enough, lets its child start over. */
  private async rescue(): Promise<Turn> {
    const resume = (more: object): Promise<string> =>
      this.byId("order", ["POST", "/dead-letters/JOB/redrive", { steps: "resume", ...more }]);
    const first = await this.turn(await resume({}));
    if (first.statuses.order === "completed") return first;
    const second = await this.turn((await resume({ retry: ["child"] })) === "refused" ? "refused" : "started over");
    return { ...second, effects: [...first.effects, ...second.effects] };
  }

  async play(look?: Onlooker): Promise<Story> {
    const shipment = this.shipment();
    const parcel = this.parent("parcel", shipment);
    const order = this.parent("order", parcel);
    await using app = (this.app = await Application.start([order, parcel, shipment]));
    if (this.isAged) await app.occupyRows(1_200);
    await app.pawl.enqueue(order, undefined, { key: 1, labels });
    const start = await this.turn("done");
    this.isOutage = false;
    const moves = await inTurn(this.given.moves, (move) => this.move(move, look));
    for (const member of members) await this.byId(member, ["POST", "/jobs/JOB/resume"]);
    const end = await this.turn("done", "1h");
    const isDead = (await app.send<unknown[]>("GET", "/dead-letters?job_type=order")).length > 0;
    const rescue = isDead && this.given.refund === "nobody" ? await this.rescue() : undefined;
    const unfinishedRuns = (await app.pawl.runs()).filter(({ status }) => status === "queued" || status === "running").length;
    return { start, moves, end, rescue, unfinishedRuns };
  }
}

export function playFamily(given: FamilyCase, isAged: boolean, look?: Onlooker): Promise<Story> {
  return new Family(given, isAged).play(look);
}
