// What every request passes before its body is read, over HTTP or a stream: the node's readiness, the token, the origin, the rate limit
// and the permission (A16).

import { CLOCK_HEADER } from "../base/clock-header.ts";
import { LEADER_HEADER, mayUseStream } from "../protocol/stream.ts";
import type { System } from "../system.ts";
import type { Access } from "./access/access.ts";
import type { Backend } from "./backend.ts";
import { starting } from "./http/startup-server.ts";
import type { Arrival, Route } from "./registry.ts";

/** The response's headers are set even if the request is then refused. */
export type EarlyResponse = { header(name: string, value: string): unknown; closeAfter(): void };
export type Admit = (request: Arrival, route: Route | undefined, isChange: boolean, response: EarlyResponse) => void;

export function admission(access: Access, backend: Backend, system: System): Admit {
  const { selfId } = backend.memberApi();
  return (request, route, isChange, response) => {
    if (route?.permission === "public" && !route.change) return;
    const { isUnavailable, isStarting, leader = selfId } = backend.health();
    if (isUnavailable === true) response.closeAfter();
    if (isStarting === true) throw starting(selfId);
    if (route?.permission === "public") return;
    const caller = access.identify(request);
    response.header("pawl-node", selfId);
    if (leader !== selfId && route?.method === "POST" && mayUseStream(route.path)) response.header(LEADER_HEADER, leader);
    // A caller that counts from its own clock learns the node's, so that it can say when the job runs.
    const ownMs = backend.time?.ownMs() ?? (request.headers[CLOCK_HEADER] === undefined ? undefined : Math.floor(system.wallMs()));
    if (ownMs !== undefined) response.header(CLOCK_HEADER, String(ownMs));
    access.admit(request, caller, route, isChange);
  };
}
