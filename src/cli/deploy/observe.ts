// Asks the nodes about the cluster during a deploy. Each node is called with its own token and CA, which may be about to change.

import { PawlError } from "../../base/errors.ts";
import { textOf } from "../../client/caller.ts";
import type { Cluster, Node } from "../../client/index.ts";
import { TransportError, networkTransport } from "../../client/transport.ts";
import type { ClusterFacts, DeployFacts, NodeFacts, View } from "./facts.ts";
import type { NodeAccess } from "./remote.ts";

/** Marks a deploy's own drains. The cluster stores it, so it survives a deploy that is killed. */
export const DRAIN_REASON = "pawl cluster deploy";

/** Only the nodes that `counts` accepts are asked who leads. */
export async function observe(
  nodes: ReadonlyMap<string, NodeAccess>,
  counts: (id: string) => boolean,
): Promise<Pick<DeployFacts, "views" | "cluster">> {
  const statuses = await Promise.all([...nodes.values()].map((access) => tryGet<Cluster>(access, "cluster?consistency=stale")));
  const views = new Map([...nodes.keys()].flatMap((id, at) => (statuses[at] === undefined ? [] : [[id, viewOf(statuses[at])] as const])));
  const named = [...views].flatMap(([id, { leader }]) => (counts(id) && leader !== undefined ? [leader] : []));
  const leaders = [...new Set(named)].filter((id) => views.get(id)?.leader === id);
  if (new Set(leaders.map((id) => views.get(id)?.clusterId).filter((id) => id !== "")).size > 1) {
    const hint = "Name the machines whose data should be replaced with --resync";
    throw new PawlError("conflict", `${leaders.join(" and ")} lead different clusters. ${hint}`);
  }
  const [leader = ""] = leaders.length === 1 ? leaders : [];
  const access = nodes.get(leader);
  // These reads need a majority.
  const [status, list] = access ? await Promise.all([tryGet<Cluster>(access, "cluster"), tryGet<readonly Node[]>(access, "nodes")]) : [];
  if (access === undefined || status?.leader_id !== leader || list === undefined) return { views, cluster: undefined };
  const members = new Map(list.filter(({ kind }) => kind !== "worker").map((node) => [node.node_id, nodeOf(node)]));
  const missingLink = missingLinkIn(status, views);
  return { views, cluster: { leader, server: access.server, members: status.members, nodes: members, missingLink } };
}

function missingLinkIn({ members }: Cluster, views: DeployFacts["views"]): ClusterFacts["missingLink"] {
  const followers = members.filter(({ role, state }) => role === "voter" && state === "up").map(({ id }) => id);
  for (const from of followers) {
    const to = views.get(from)?.members.find(({ id, state }) => state === "unreachable" && followers.includes(id));
    if (to !== undefined) return [from, to.id];
  }
  return undefined;
}

function viewOf({ cluster_id: clusterId, leader_id: leader, members, state_version: stateVersion }: Cluster): View {
  return { clusterId, leader: leader ?? undefined, members, stateVersion };
}

function nodeOf({ running, state, draining }: Node): NodeFacts {
  const drainedBy = draining ? (draining.reason === DRAIN_REASON ? "deploy" : "operator") : undefined;
  return { running, isUp: state === "up" || state === "draining", drainedBy };
}

/** Tries once, on a new connection, so that it sees the certificate that the node uses now. */
async function tryGet<T>({ server, token, ca }: NodeAccess, path: string): Promise<T | undefined> {
  const transport = networkTransport(ca);
  try {
    const response = await transport.send({
      server,
      method: "GET",
      path: `/api/v1/${path}`,
      headers: { authorization: `Bearer ${token}` },
    });
    const text = await textOf(response);
    return response.status === 200 ? (JSON.parse(text) as T) : undefined;
  } catch (error) {
    if (error instanceof TransportError) return undefined;
    throw error;
  } finally {
    await transport.close();
  }
}
