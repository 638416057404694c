// Where this build breaks a program of the last release's manual on purpose. Each break is one line: see README.md.

/** Replaces every `was` in one of the release's files. */
export type Edit = { readonly file: string; readonly was: string; readonly now: string };

export type Break = {
  /** A few words of its row under "Upgrade steps" in CHANGELOG.md. */
  readonly step: string;
  /** The upgrade step, as a user would apply it to the program. */
  readonly edit?: Edit;
  /** The release's libraries still run the program without the edit. */
  readonly isInLibraries?: true;
  /** Part of the names that are gone, as names.test.ts prints them. */
  readonly gone?: string;
};

// oxfmt-ignore
export const breaks: readonly Break[] = [
  { step: "They need Node.js 26", edit: { file: "test/example/workspace.ts", was: "20.20.2", now: "26.15.1" } },
  { step: "max_state_version", edit: { file: "docs/upgrades.md", was: "max_state_version=6", now: "max_state_version=7" } },
  { step: "refused without a placement", edit: { file: "README.md", was: "import - --dry-run", now: "import - --dry-run --one-node" } },
  { step: "ran as another user", edit: { file: "docs/import.md", was: "import timers.txt", now: "import timers.txt --run-as root" } },
  { step: "remove a label by leaving it out", gone: "POST /api/v1/jobs returns warning" },
  { step: "without `--paused`", edit: { file: "docs/backup.md", was: "latest --replace", now: "latest --running --replace" } },
  { step: "several unquoted words", gone: "/api/v1/operations returns warning" },
  { step: "several unquoted words", gone: "/api/v1/operations/{operation_id} returns warning" },
  { step: "several unquoted words", gone: "/api/v1/operations/{operation_id}/cancel returns warning" },
  { step: "No filter selects an alert", gone: "POST /api/v1/operations/preview returns repeated" },
  { step: "from before a restored backup", gone: "POST /api/v1/jobs/{job_id}/backfill returns warning" },
  { step: "one that gave a warning", edit: { file: "docs/examples/shop/src/admin.ts", was: "redrive()", now: "redrive({ force: true })" } },
];
