// How busy the members are, and what holds work back. bottlenecks.ts decides the latter.

export const bottleneckKinds = ["disk", "processor", "slots", "rule"] as const;
export type BottleneckKind = (typeof bottleneckKinds)[number];

/** `nodeId` is the member whose processor or disk it is. `waiting` counts the due runs that wait for slots or a rule. */
export type Bottleneck = { readonly kind: BottleneckKind; readonly text: string; readonly nodeId?: string; readonly waiting?: number };

/** One member's recent averages. The first four are shares of time. Only a leader commits entries. */
export type MemberLoad = {
  readonly schedulerBusy: number;
  /** Between the last two samples only. */
  readonly schedulerBusyNow: number;
  readonly apiBusy: number;
  readonly logBusy: number;
  readonly writeMs: number;
  readonly commitMs: number;
  readonly commitsPerSecond: number;
  readonly startsPerSecond: number;
};

/** `leader` is absent in a process's first seconds. */
export type LoadReport = { readonly bottlenecks: readonly Bottleneck[]; readonly leader?: MemberLoad | undefined };

/** The share of time in which the busier thread has nothing to do. */
export function roomOf({ schedulerBusy, apiBusy }: MemberLoad): number {
  return 1 - Math.max(schedulerBusy, apiBusy);
}
