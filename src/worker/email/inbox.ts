// A folder that stands in for a mail server and collects the messages that email jobs send. Several processes may share it.
// (I1) Each message is written to a temporary file, which is then hard-linked as N.json. As a result, readers never see a partial message,
//      and two writers never get the same number.
// (I2) Only the newest limits.inboxMailsMax messages are kept, each truncated to a size limit.

import { linkSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { messageOf as reasonOf } from "../../base/errors.ts";
import type { MailAddress } from "../../base/mailaddress.ts";
import { formatInstant } from "../../base/time.ts";
import { limits } from "../../limits.ts";
import type { System } from "../../system.ts";
import { failedWith, succeeded, type Executor } from "../executor.ts";
import { buildEmail, checkEmail } from "./message.ts";

export type InboxSettings = { readonly folder: string; readonly from: MailAddress };

/** An email in the inbox. The same format is used on disk and in the API. */
export type CaughtMail = {
  readonly mail_id: number;
  readonly received_at: string;
  readonly job_id: string;
  readonly execution_id: string;
  readonly from: string;
  readonly to: readonly string[];
  readonly subject: string;
  readonly text: string;
  readonly truncated: boolean;
};

export class Inbox {
  private readonly folder: string;

  constructor(folder: string) {
    this.folder = folder;
  }

  add(mail: Omit<CaughtMail, "mail_id">): number {
    mkdirSync(this.folder, { recursive: true, mode: 0o700 });
    const drafts = mkdtempSync(join(this.folder, "draft-"));
    const draft = join(drafts, "mail");
    try {
      writeFileSync(draft, JSON.stringify(mail), { mode: 0o600 });
      const existing = this.ids();
      let id = (existing[0] ?? 0) + 1;
      while (!tryLink(draft, this.fileOf(id))) id++;
      for (const old of existing) if (old <= id - limits.inboxMailsMax) rmSync(this.fileOf(old), { force: true });
      return id;
    } finally {
      rmSync(drafts, { recursive: true, force: true });
    }
  }

  /** Newest first. */
  ids(): number[] {
    try {
      return readdirSync(this.folder)
        .flatMap((name) => /^([1-9]\d{0,14})\.json$/.exec(name)?.[1] ?? [])
        .map(Number)
        .sort((a, b) => b - a);
    } catch (error) {
      if (hasCode(error, "ENOENT")) return [];
      throw error;
    }
  }

  /** Returns undefined if there is no such message, or if a power failure left its file incomplete. */
  async get(id: number): Promise<CaughtMail | undefined> {
    try {
      return { mail_id: id, ...(JSON.parse(await readFile(this.fileOf(id), "utf8")) as Omit<CaughtMail, "mail_id">) };
    } catch (error) {
      if (error instanceof SyntaxError || hasCode(error, "ENOENT")) return undefined;
      throw error;
    }
  }

  private fileOf(id: number): string {
    return join(this.folder, `${id}.json`);
  }
}

export function inboxExecutor({ folder, from }: InboxSettings, system: Pick<System, "wallMs">): Executor {
  const inbox = new Inbox(folder);
  return {
    type: "email",
    validate: checkEmail,
    run(context) {
      const { to, subject, text } = buildEmail(context, from);
      try {
        const id = inbox.add({
          received_at: formatInstant(system.wallMs()),
          job_id: context.jobId,
          execution_id: context.executionId,
          from: addressText(from),
          to: to.map(addressText),
          subject: truncate(subject, limits.emailSubjectMaxChars),
          text: truncate(text, limits.inboxTextMaxChars),
          truncated: text.length > limits.inboxTextMaxChars,
        });
        context.output.write("response", `not sent, but kept in the inbox as email ${id}\n`);
        return succeeded;
      } catch (error) {
        return failedWith(`can't write to the inbox: ${reasonOf(error)}`);
      }
    },
  };
}

function addressText({ name, address }: MailAddress): string {
  return truncate(name === "" ? address : `${name} <${address}>`, limits.inboxAddressMaxChars);
}

function truncate(text: string, maxChars: number): string {
  return text.slice(0, maxChars).toWellFormed();
}

/** Creates a hard link to `file`. Returns false if `name` already exists. */
function tryLink(file: string, name: string): boolean {
  try {
    linkSync(file, name);
    return true;
  } catch (error) {
    if (hasCode(error, "EEXIST")) return false;
    throw error;
  }
}

function hasCode(error: unknown, code: string): boolean {
  return error instanceof Error && "code" in error && error.code === code;
}
