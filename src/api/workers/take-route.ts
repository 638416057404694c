// The HTTP route that lets a worker in any language fetch work. Its implementation is loaded on the first call.

import { PawlError } from "../../base/errors.ts";
import { PREFIX, route, type Route } from "../registry.ts";
import { noQuery } from "../schemas.ts";
import type { TakeCalls, TakeParts } from "./long-poll.ts";
import { reportFields, takeResponse, takeRequest } from "./take-schemas.ts";

export function takeRoutes(parts: TakeParts): { readonly routes: readonly Route[]; close(): void } {
  let loading: Promise<TakeCalls> | undefined;
  const take = route({
    method: "POST",
    path: `${PREFIX}/workers/{name}/take`,
    permission: "worker:run",
    reach: "any",
    change: false,
    isLongPoll: true,
    summary: "A worker reports its results and takes the next attempts. Safe to repeat, at any member",
    body: takeRequest,
    opaqueFields: reportFields,
    query: noQuery,
    answers: { 200: takeResponse },
    handle: async (call) => {
      const isPage = call.caller.isBrowser || call.header("origin") !== undefined;
      if (isPage) throw new PawlError("forbidden", "a browser can't be a worker");
      loading ??= import("./long-poll.ts").then(({ TakeCalls }) => new TakeCalls(parts));
      return { body: await (await loading).take(call) };
    },
  });
  return { routes: [take], close: () => void loading?.then((calls) => calls.close()) };
}
