// The pages for the `pawl dev` inbox: the list of captured emails, and a single email. They only exist on nodes with an inbox.

import type { ComponentChildren } from "preact";
import type { Static } from "typebox";
import { DataTable } from "../ui/data-table.tsx";
import type { listedMails, wholeMail } from "../../api/routes/inbox.ts";
import { useQuery } from "../app/use-query.ts";
import { Command } from "../ui/copy-command.tsx";
import { FactList } from "../ui/description-list.tsx";
import { Empty, Head, QueryStatus } from "../ui/page-layout.tsx";
import { Time } from "../ui/timestamp.tsx";
import { currentRoute, to } from "../app/router.ts";
import { count } from "../../descriptions/humanize.ts";
import { nameOf } from "../app/job-names.ts";

type ListedMails = Static<typeof listedMails>;

const REFRESH_MS = 2_000;

export function Inbox() {
  const result = useQuery<ListedMails>("/inbox", REFRESH_MS);
  const { body: mails } = result;
  return (
    <>
      <Head title="Inbox">
        {mails === undefined ? "Inbox." : mails.length === 0 ? "No email yet." : `${count(mails.length, "email")}.`}{" "}
        <span>Email from jobs and alerts is captured here instead of being sent.</span>
      </Head>
      <QueryStatus asked={result} what="Inbox" />
      {mails?.length === 0 ? (
        <section>
          <Empty>To get an email when a job fails:</Empty>
          <Command text="pawl alert add --on failed --email you@example.com" />
        </section>
      ) : null}
      {mails === undefined || mails.length === 0 ? null : <Mails mails={mails} />}
    </>
  );
}

function Mails({ mails }: { readonly mails: ListedMails }) {
  return (
    <section>
      <DataTable class="stack emails" descending="Received" names={["Email", "Subject", "To", "Received"]}>
        {mails.map(({ mail_id: id, subject, to: recipients, received_at: at }) => (
          <tr key={id}>
            <td class="fit soft">{id}</td>
            <td class="cut subject">
              <a href={to(["inbox", String(id)])}>{subject.trim() || "(no subject)"}</a>
            </td>
            <td class="cut soft">
              <span class="narrow">to </span>
              {recipients.join(", ")}
            </td>
            <td class="fit when">
              <Time at={at} seconds />
            </td>
          </tr>
        ))}
      </DataTable>
    </section>
  );
}

/** An alert names each failed run. It has no link of its own, because `pawl dev` listens on a loopback address. */
function withLinks(text: string): ComponentChildren {
  return text.split(/(?<=^Run )([a-z\d]+-[a-z\d]+)\b/m).map((part, at) =>
    at % 2 === 0 ? (
      part
    ) : (
      <a key={at} href={to(["executions", part])}>
        {part}
      </a>
    ),
  );
}

export function Mail() {
  const [, id = ""] = currentRoute.value.parts;
  const result = useQuery<Static<typeof wholeMail>>(`/inbox/${encodeURIComponent(id)}`, 0);
  const { body: mail } = result;
  return (
    <>
      <Head title={`Email ${id}`} trail={<a href={to(["inbox"])}>Inbox</a>}>
        {mail === undefined ? `Email ${id}` : mail.subject.trim() || "(no subject)"}
      </Head>
      <QueryStatus asked={result} what="Email" />
      {mail === undefined ? null : (
        <section class="mail">
          <FactList
            rows={[
              ["From", mail.from],
              ["To", mail.to.join(", ")],
              ["Received", <Time key="at" at={mail.received_at} seconds />],
              [
                "Sent by",
                <a key="run" href={to(["executions", mail.execution_id])}>
                  {nameOf(mail.job_id)}
                </a>,
              ],
            ]}
          />
          <pre>{withLinks(mail.text)}</pre>
          {mail.truncated ? <Empty>This email was too long for the inbox and was truncated.</Empty> : null}
        </section>
      )}
    </>
  );
}
