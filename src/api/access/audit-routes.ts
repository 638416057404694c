// The route that lists audit log records.

import { nextLink, pageLimit, pagesSummary, read, span } from "../reading.ts";
import type { Backend } from "../backend.ts";
import { reads } from "../endpoint.ts";
import { PREFIX, route, type Route } from "../registry.ts";
import * as forms from "../../protocol/access.ts";

export function auditRoutes(backend: Backend): readonly Route[] {
  return [
    route({
      ...reads("GET", `${PREFIX}/audit`, "audit:read", "list"),
      summary: `Lists audit records, newest first: who changed what, when and from where. ${pagesSummary}`,
      query: forms.auditQuery,
      answers: { 200: forms.auditRecords },
      handle: async ({ query, url, origin }) => {
        const { book = "access", principal, cursor } = query;
        const request = { kind: "audit", book, principal, cursor, limit: pageLimit(query.limit), ...span(query.from, query.to) } as const;
        const { answer, headers } = await read(backend, origin, request, query.consistency);
        return { body: answer.page.items, headers: { ...headers, ...nextLink(url, answer.page.cursor) } };
      },
    }),
  ];
}
