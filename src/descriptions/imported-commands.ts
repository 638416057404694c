// The lines of a crontab that run one program get ids that differ only in a hash, like manage-4173b2. Their subcommand tells them apart.

const HASHED_ID = /^(.+)-[0-9a-f]{6}(?:-\d+)?$/;
/** Any other argument may be a password, a path or an address. */
const SUBCOMMAND = /^[a-z][a-z_:-]{1,40}$/;

export function hasHashedId(jobId: string): boolean {
  return HASHED_ID.test(jobId);
}

/** Like "manage.py send_invoices". Undefined unless the job runs the program that its id names, with a subcommand. */
export function subcommandOf(jobId: string, payload: unknown): string | undefined {
  const stem = HASHED_ID.exec(jobId)?.[1];
  const { command, argv } = Object(payload) as { readonly command?: unknown; readonly argv?: unknown };
  const words = [command, argv].flat().flatMap((text) => (typeof text === "string" ? text.split(/[\s;]+/) : []));
  for (const [at, word] of words.entries()) {
    const [program, next = ""] = [word.slice(word.lastIndexOf("/") + 1), words[at + 1]];
    const name = /^([\w-]+)(?:\.\w+)?$/.exec(program)?.[1];
    // The id may start with a prefix.
    if (name !== undefined && stem?.endsWith(name) === true && SUBCOMMAND.test(next)) return `${program} ${next}`;
  }
  return undefined;
}
