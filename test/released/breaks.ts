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
  { step: "max_state_version", edit: { file: "docs/upgrades.md", was: "max_state_version=7", now: "max_state_version=8" } },
  { step: "Each attempt begins in the context in which its worker began" },
  { step: "A process that has doubled" },
  { step: "whose address begins with a dot" },
  { step: "These options did nothing", edit: { file: "test/docs/recipes.test.ts", was: ", strict: true", now: "" } },
  { step: "These options did nothing", edit: { file: "test/example/jest.txt", was: ", strict: true", now: "" } },
  { step: "These options did nothing", gone: "large_values" },
  { step: "These options did nothing", gone: "large-values" },
  { step: "These options did nothing", gone: "takes select alerts" },
  { step: "These options did nothing", gone: "lost_if_evicted" },
  { step: "These options did nothing", gone: "lost-if-evicted" },
  { step: "These options did nothing", gone: "{apply_name} returns features" },
];
