// The programs of the last release's manual, each with the release's test that runs it.

import type { Tests } from "./run-tests.ts";

/** A program has a `title` if the other tests in its file check more than the manual shows. */
export type Program = Tests & { readonly name: string; readonly page?: string; readonly hasOldLibraries?: boolean };

// oxfmt-ignore
/** The pages that have shell sessions or JSON jobs. */
export const pages = [
  "README", "access", "alerts", "apply", "audit", "backup", "capacity", "certificates", "chains", "changing-jobs", "cli", "cluster",
  "commands", "company-login", "containers", "dead-letters", "deploy", "dev", "django", "finished-jobs", "first-job", "http",
  "http-workers", "import", "install", "leaks", "members", "monitoring", "other-schedulers", "outages", "outbox", "output", "placement",
  "python", "reminders", "replace-cron", "retries", "running", "scaling", "schedules", "secrets", "sharing", "steps", "three-machines",
  "troubleshooting", "upgrades", "web-application", "why", "workers",
];

const current: readonly Program[] = [
  ...pages.map((page) => ({ name: `${page}.md`, file: "docs/typed", title: `${page}.md`, page })),
  { name: "agenda", file: "example/agenda" },
  { name: "client", file: "docs/examples", title: "the client example" },
  { name: "clusters", file: "process/several-clusters", title: "the README works" },
  { name: "django", file: "python/django", title: "of the Django page" },
  { name: "embedding", file: "process/embed", title: "the example greets" },
  { name: "gateway", file: "example/bundlers", title: "the example gateway" },
  { name: "go-and-java", file: "docs/languages", title: "queues its job" },
  { name: "proxies", file: "process/proxies", title: "a cluster works behind" },
  { name: "python", file: "python/manual", title: "of the Python page" },
  { name: "python-types", file: "python/package", title: "mypy" },
  { name: "recipes", file: "docs/recipes" },
  { name: "settings", file: "docs/examples", title: "every configuration" },
  { name: "shop", file: "example/shop", title: "the example application" },
  { name: "testing", file: "testing/example" },
];

/** Only in these does a library talk to a server. Any other would run no code of the release, or none of this build. */
const overNetwork = ["outbox.md", "python.md", "client", "clusters", "django", "proxies", "python", "shop"];

export const programs: readonly Program[] = [
  ...current,
  ...current.filter(({ name }) => overNetwork.includes(name)).map((each) => ({ ...each, name: `old-${each.name}`, hasOldLibraries: true })),
];

export const names: readonly string[] = programs.map(({ name }) => name);
