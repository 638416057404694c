// `pawl inbox`: lists and shows the emails that `pawl dev` has caught.

import type { Command } from "commander";
import { PawlError } from "../../base/errors.ts";
import type { Client, ListedMail, Mail } from "../../client/index.ts";
import { limits } from "../../limits.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { durationText, typedDuration } from "../durations.ts";
import { plain } from "../output.ts";

type Options = GlobalOptions & { readonly wait?: string };
type Wanted = number | "latest" | "all";

const examples = `
Examples:
  pawl inbox                       list the emails
  pawl inbox 3                     show email 3
  pawl inbox latest --wait 30s     show the newest email; if the inbox is empty, wait for one`;

export function addInbox(program: Command, context: Context): void {
  program
    .command("inbox")
    .argument("[email]", "an email's number, or `latest`")
    .description("list the emails that `pawl dev` has caught, or show one")
    .option("--wait <duration>", "if the email isn't there yet, wait up to this long, like 30s")
    .addHelpText("after", examples)
    .action((mail: string | undefined, options: Options) => showInbox(wantedOf(mail), options, context));
}

function wantedOf(text = "ls"): Wanted {
  if (["ls", "list"].includes(text)) return "all";
  if (["latest", "last", "newest"].includes(text)) return "latest";
  if (/^[1-9]\d{0,14}$/.test(text)) return Number(text);
  throw new PawlError("invalid", `expected an email's number or \`latest\`, got ${JSON.stringify(text)}`);
}

async function showInbox(wanted: Wanted, options: Options, context: Context): Promise<void> {
  const {
    io: { system },
    out,
  } = context;
  const waitMs = options.wait === undefined ? 0 : typedDuration(options.wait, "--wait");
  const deadlineMs = system.monotonicMs() + waitMs;
  const client = context.connect(options);
  const after = typeof wanted === "number" ? wanted - 1 : undefined;
  let mails = await listMails(client, after);
  while (mails.length === 0 && system.monotonicMs() < deadlineMs) {
    await new Promise<void>((resolve) => system.after(limits.devPollMs, resolve));
    mails = await listMails(client, after);
  }
  const [newest] = mails;
  if (newest === undefined && (wanted !== "all" || waitMs > 0)) {
    const missing = typeof wanted === "number" ? `there is no email ${wanted} in the inbox` : "the inbox is empty";
    throw new PawlError("not_found", waitMs > 0 ? `after ${durationText(waitMs)}, ${missing}` : missing);
  }
  if (wanted === "all") return options.json ? out.json(mails) : showList(mails, context);
  const mail = await client.inbox.get(wanted === "latest" ? (newest?.mail_id ?? 0) : wanted);
  return options.json ? out.json(mail) : showMail(mail, context);
}

async function listMails(client: Client, after: number | undefined): Promise<ListedMail[]> {
  try {
    return await client.inbox.list({ after });
  } catch (error) {
    if (!(error instanceof PawlError) || error.code !== "not_found") throw error;
    throw new PawlError("not_found", "this cluster has no inbox; `pawl dev` has one, unless PAWL_EMAIL_URL is set", { cause: error });
  }
}

function showList(mails: readonly ListedMail[], { out }: Context): void {
  if (mails.length === 0) return out.line("The inbox is empty. Emails from jobs and alerts arrive here.");
  const rows = mails.map(({ mail_id: id, received_at: at, to, subject }) => {
    return [String(id), out.time(at), plain(to.length > 1 ? `${to[0]} and ${to.length - 1} more` : to[0]), plain(subject)];
  });
  out.table(["EMAIL", "RECEIVED", "TO", "SUBJECT"], rows);
}

function showMail(mail: Mail, { out }: Context): void {
  const headers = { From: mail.from, To: mail.to.join(", "), Date: out.time(mail.received_at), Subject: mail.subject };
  for (const [name, value] of Object.entries(headers)) out.line(`${`${name}:`.padEnd("Subject: ".length)}${plain(value)}`);
  out.line();
  out.line(mail.text.trimEnd());
  if (mail.truncated) out.line("(The rest was too long for the inbox.)");
}
