// Response schemas for the cluster's health and a member's settings.

import Type, { type Static } from "typebox";

const integerOrNull = Type.Union([Type.Integer(), Type.Null()]);

const note = {
  code: Type.String({ description: "Listed in docs/monitoring.md. New versions may add codes" }),
  text: Type.String(),
  command: Type.String({ description: "A command that helps. Unless it is pawl, kubectl or docker, run it on the affected machine" }),
  node_id: Type.Optional(Type.String()),
};

const share = (description: string): Type.TNumber => Type.Number({ minimum: 0, maximum: 1, description });

const load = Type.Object(
  {
    bottlenecks: Type.Array(
      Type.Object({
        kind: Type.String({ description: "slots, rule, processor or disk. New versions may add kinds" }),
        text: Type.String(),
        node_id: Type.Optional(Type.String({ description: "The member whose processor or disk it is" })),
        waiting: Type.Optional(Type.Integer({ description: "The due runs that wait for slots or a rule" })),
      }),
      { description: "What holds work back. Deal with the first one first" },
    ),
    leader: Type.Optional(
      Type.Object(
        {
          room: share("The share of time in which the busier thread has nothing to do"),
          scheduler_busy: share("The share of time in which the scheduler thread works, or waits for a processor"),
          api_busy: share("The same for the API thread, which also runs the member's jobs"),
          log_write_ms: Type.Number(),
          starts_per_second: Type.Number(),
        },
        { description: "Averages of about the last ten seconds. Absent just after the leader's process has started" },
      ),
    ),
  },
  { description: "Needs cluster:read in all namespaces. Absent without a leader" },
);

export type ClusterLoad = Static<typeof load>;

export const clusterHealth = Type.Object({
  class: Type.Enum(["ok", "warning", "critical"]),
  problems: Type.Array(Type.Object({ class: Type.Enum(["warning", "critical"]), ...note }), { description: "Worst first" }),
  notes: Type.Array(Type.Object(note), { description: "Advice that doesn't affect the class" }),
  judged_by: Type.String({ description: "The member whose view this is, normally the leader" }),
  load: Type.Optional(load),
  members: Type.Array(
    Type.Object({
      id: Type.String(),
      state: Type.Enum(["up", "catching_up", "snapshot", "regressed", "unreachable", "no_leader"]),
      applied_index: integerOrNull,
      match_index: integerOrNull,
      lag: integerOrNull,
      clock_skew_ms: integerOrNull,
      disk_free_bytes: integerOrNull,
      disk_days_left: Type.Optional(
        Type.Number({ description: "At its recent growth. Absent if it isn't filling, or that isn't known yet" }),
      ),
    }),
  ),
});

export const nodeSettings = Type.Array(
  Type.Object({
    name: Type.String(),
    value: Type.Union([Type.String(), Type.Null()], { description: "Null for a secret" }),
    source: Type.Enum(["file", "env", "flag"]),
  }),
);
