// The inbox routes, loaded only on a node that has an inbox. They read the local folder and never query the cluster.

import Type from "typebox";
import { PawlError } from "../../base/errors.ts";
import { limits } from "../../limits.ts";
import type { MailSource } from "../backend.ts";
import { reads } from "../endpoint.ts";
import { PREFIX, route, type Route } from "../registry.ts";
import { input, text } from "../../protocol/schema-parts.ts";

const heading = {
  mail_id: Type.Integer({ minimum: 1 }),
  received_at: Type.String({ format: "date-time" }),
  job_id: text,
  execution_id: text,
  from: text,
  to: Type.Array(text),
  subject: text,
};
export const listedMails = Type.Array(Type.Object(heading));
export const wholeMail = Type.Object({ ...heading, text, truncated: Type.Boolean({ description: "Whether the text was truncated" }) });

const listQuery = input({ after: Type.Optional(Type.Integer({ minimum: 0, description: "Only emails with a higher mail_id" })) });

export function inboxRoutes(inbox: MailSource): readonly Route[] {
  // These routes require jobs:payload in all namespaces, because the inbox is shared and its emails reveal payloads.
  return [
    route({
      ...reads("GET", `${PREFIX}/inbox`, "jobs:payload", "cluster"),
      summary: "Lists the emails that were caught instead of sent, newest first, without text",
      query: listQuery,
      answers: { 200: listedMails },
      handle: async ({ query: { after = 0 } }) => {
        const mails = await Promise.all(
          inbox
            .ids()
            .filter((id) => id > after)
            .slice(0, limits.inboxMailsMax)
            .map((id) => inbox.get(id)),
        );
        return { body: mails.filter((mail) => mail !== undefined).map(({ text: _text, truncated: _truncated, ...listed }) => listed) };
      },
    }),
    route({
      ...reads("GET", `${PREFIX}/inbox/{mail_id}`, "jobs:payload", "cluster"),
      summary: "Returns an email from the inbox, with its text",
      answers: { 200: wholeMail },
      handle: async ({ param }) => {
        const mail = await inbox.get(Number(param("mail_id")));
        if (mail === undefined) throw new PawlError("not_found", `the inbox has no email ${param("mail_id")}`, { field: "mail_id" });
        return { body: mail };
      },
    }),
  ];
}
