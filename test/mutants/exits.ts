// Mutants for early elections. They cover how a node decides that the leader has exited, and how the voters react.

import { mutant, type Mutant } from "./mutant.ts";

const failover = "test/sim/failover.test.ts";
const sockets = "test/net/exits.test.ts";
const plays = "test/raft/plays.test.ts";
const watch = "src/net/exits.ts";
const links = "src/net/links.ts";
const core = "src/raft/core.ts";
const elections = "src/raft/elections.ts";

// oxfmt-ignore
export const exits: readonly Mutant[] = [
  mutant("H24a", "any dial that fails counts as a refusal", failover, {
    file: watch, find: 'there.some(({ code }) => code === "ECONNREFUSED")', put: "there.length > 0",
  }),
  mutant("H24a", "closed connections are evidence without a dial", failover, {
    file: watch, find: "    this.probed.add(peer);\n", put: "    this.parts.exited(peer);\n",
  }),
  mutant("H24a", "the same process, met again, counts as a newer one", sockets, {
    file: links, find: "if (incarnation > (this.newest", put: "if (incarnation >= (this.newest",
  }),
  mutant("H24b", "a refusal is evidence while connections stand", failover, {
    file: watch, find: " && !this.parts.isLinked(peer))", put: ")",
  }),
  mutant("H24b", "the leader's own connections are overlooked", sockets, {
    file: links, find: "return this.acceptor.connected(id) !== undefined || lanes", put: "return lanes",
  }),
  mutant("H24b", "a refusal at any address is evidence", sockets, {
    file: watch, find: "reachedAt !== undefined && address === reachedAt.host && port === reachedAt.port", put: "true",
  }),
  mutant("H24c", "a voter whose link merely broke helps a candidate", failover, {
    file: core, find: "if (this.heardFrom === undefined ||", put: "if (this.leader === undefined ||",
  }),
  mutant("H24d", "a voter goes on asking after it has heard its leader", plays, {
    file: core, find: "    this.heardFrom = this.leader;\n    this.haste = undefined;\n", put: "    this.heardFrom = this.leader;\n",
  }),
  mutant("H24d", "the exit of any peer counts as the leader's", plays, {
    file: "src/raft/raft.ts", find: "    if (core.heardFrom !== peer) return false;\n", put: "",
  }),
  mutant("H24d", "the leader of an earlier term still counts", plays, {
    file: core, find: "    this.vote = vote;\n    this.heardFrom = undefined;\n", put: "    this.vote = vote;\n",
  }),
  mutant("H24e", "all voters begin at once", plays, {
    file: elections, find: "core.nowMs + ahead * heartbeatMs", put: "core.nowMs",
  }),
  mutant("H24e", "two voters that ask together both go on", plays, {
    file: elections, find: "  if (to < core.id) core.becomeFollower(core.term, undefined);\n", put: "",
  }),
  mutant("H24e", "a voter competes with the one that it has just helped", plays, {
    file: elections, find: "core.nowMs + core.options.heartbeatMs);", put: "core.nowMs);",
  }),
  mutant("H24e", "early attempts disturb the election that they began", plays, {
    file: core, find: "    this.heardFrom = undefined;\n    this.haste = undefined;\n", put: "    this.heardFrom = undefined;\n",
  }),
  mutant("H24f", "a dial that reaches a dying listener is followed by the usual backoff", failover, {
    file: watch, find: "probe < limits.linkProbes", put: "probe < 1",
  }),
  mutant("H24f", "nobody dials when the leader's own connections end last", sockets, {
    file: links, find: "ended: (node) => this.linkEnded(node),", put: "ended: () => undefined,",
  }),
  mutant("H24f", "a newer process of the leader is no evidence", sockets, {
    file: links, find: 'this.events.exited(node, "restarted");', put: "void 0;",
  }),
  mutant("H24f", "a voter asks early only once", plays, {
    file: elections, find: "core.nextDue(haste.nextMs, haste.periodMs)", put: "Number.POSITIVE_INFINITY",
  }),
  mutant("H24f", "a voter forgets that it was asked too soon", plays, {
    file: elections, find: "core.refusedPreVote = { from, message };", put: "core.refusedPreVote = undefined;",
  }),
  mutant("H24f", "a voter gives way to a request from before its leader's last word", plays, {
    file: core, find: "    this.refusedPreVote = undefined;\n", put: "",
  }),
  mutant("H24f", "early attempts put the election timer off", plays, {
    file: elections, find: "  if (core.haste !== undefined) core.electionDeadlineMs = electionDeadlineMs;\n", put: "",
  }),
];
