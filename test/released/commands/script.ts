// Calls every command the way a user's script would. Besides ordinary use, the calls cover empty input, a missing name, and having nothing
// to do. Each release's recording includes only the calls that the release supports. You may add calls, but never change a call that has
// been recorded.

export type Call = {
  /** The arguments after `pawl`. Single quotes group words. For placeholders, see the `save` field and `World.filled()`. */
  readonly line: string;
  readonly input?: string;
  /** Makes the call wait until this job's latest run has ended. Set it only on commands that exist in every release. */
  readonly after?: string;
  /** The output field to save. Later calls refer to its value as `{saved}`. */
  readonly save?: string;
  /**
   * Changes what is compared. With "text", the command runs without --json and its text output is compared. With "code", only the exit code
   * is compared; use this when the output varies between runs.
   */
  readonly compare?: "text" | "code";
  /** Names a home folder from play.ts. If this is set, the CLI isn't given a server or token, and must find both in that folder. */
  readonly home?: "nothing" | "dev" | "dev-and-node" | "two-nodes" | "login" | "init";
};

type Row = Call | string;

const NIGHTLY = "--cron '0 3 * * *'";
const DAYS = "--from 2026-11-01T00:00:00Z --to 2026-11-03T00:00:00Z";
const CONFIG = "--config {folder}/node-a.toml";
const FAILING = ["fails-1", "fails-2", "fails-3"];
const PASSWORD = "correct horse battery staple";

// oxfmt-ignore
const emptyCluster: readonly Row[] = [
  ...["job", "execution", "dead-letter", "alert", "queue", "operation", "calendar", "secret", "user", "token", "access", "namespace"]
    .map((group) => `${group} ls`),
  "job export", "forecast --hours 1", "job pause --all --dry-run", "dead-letter redrive --all --dry-run", "node demand",
  "cluster resume", "node resume node-a", "cluster status --check", "health", "health --live",
  "whoami",
];

// oxfmt-ignore
const missing: readonly Row[] = [
  ...["get", "logs", "history", "why", "trigger", "skip", "pause", "resume", "rm", "graph", "redrive"].map((verb) => `job ${verb} nobody`),
  "job update nobody --priority low", "job diff nobody 1", "job rollback nobody", `job backfill nobody ${DAYS}`,
  "job trigger", "job pause", "job rm", "job get", "job add", "job pause --prefix nobody --dry-run",
  "execution ls --job nobody", ...["get", "logs", "cancel"].map((verb) => `execution ${verb} aaaaaaaa-1`),
  "dead-letter show nobody", "dead-letter redrive nobody", "dead-letter aside nobody --reason gone",
  "alert test nobody", "alert mute nobody 1h", "alert unmute nobody", "alert rm nobody",
  "queue get nobody", "queue resume nobody", "queue rm nobody", "operation get nobody", "operation cancel nobody",
  "calendar get nobody", "calendar rm nobody", "secret rm nobody", "token rm nobody", "access unmap nobody",
  "user code nobody", "user set nobody --rate 5", "user logout nobody", "user rm nobody", "node drain nobody", "node resume nobody",
  "cluster remove nobody", "cluster promote nobody", "cluster transfer nobody", "inbox", "audit verify {folder}/made/absent",
  "backup verify {folder}/made/absent", "job import {folder}/made/absent", "apply {folder}/made/absent --yes",
];

// oxfmt-ignore
const jobs: readonly Row[] = [
  `job add --id plain ${NIGHTLY} --type noop`, `job add --id plain ${NIGHTLY} --type noop`, `job add --id other ${NIGHTLY} --type noop`,
  "job add --id worded --when 'every weekday at 9:00' --tz Europe/Berlin --type noop", "job add --id next --after plain --type noop",
  `job add --id spread ${NIGHTLY} --jitter 10m --max-executions 3 --queue slow --owner anna --type noop`,
  { line: "job add --file -", input: "" }, "job add --id past --cron '0 0 30 2 *' --type noop",
  "job graph plain", "job why plain", "job logs plain", "job history plain", "job redrive plain", "job update plain",
  "job update plain --description second", "job update plain --description second", "job history plain --changes", "job diff plain 1 2",
  "job rollback plain --to 1", "job rollback plain --to 9", "job update spread --unset owner",
  "job skip other", "job skip other --undo", "job skip other --undo",
  "job pause other", "job pause other", "job resume other", "job resume other", "job pause other nobody", "job resume other plain",
  `job backfill other ${DAYS} --dry-run`, "job ls --prefix oth", "job ls --prefix nobody", "job ls --search other",
  "job rm plain", "job rm plain --dependants", "job rm plain", "job rm spread",
  "job add --id hello -- echo hello", { line: "job get hello", after: "hello" },
  { line: "job logs hello", compare: "text" }, "job logs hello",
  { line: "execution logs {execution:hello}", compare: "text" }, "execution get {execution:hello}", "execution cancel {execution:hello}",
  "job history hello", "job why hello",
  ...FAILING.flatMap((id) => [`job add --id ${id} --max-attempts 1 -- false`, { line: `job history ${id}`, after: id }]),
  "job logs fails-1 --follow",
  "dead-letter ls", "dead-letter ls --by-error", "dead-letter show fails-1", "dead-letter redrive --all --dry-run",
  "dead-letter aside fails-1 --reason known", "dead-letter aside fails-1 --reason known", "dead-letter redrive fails-2",
  "job redrive fails-3",
  "job trigger other", { line: "job pause --prefix oth", after: "other", save: "operation_id" }, "operation get {saved}",
  "operation cancel {saved}", "operation ls", "job pause --prefix nobody", "job rm --prefix nobody",
  "schedule next '0 3 * * *' --after 2026-01-01T00:00:00Z --count 2", "schedule next '0 0 30 2 *'",
  "schedule preview @weekly --after 2026-01-01T00:00:00Z --count 2",
];

// oxfmt-ignore
const formats = [
  "user.cron", "broken.cron", "anacrontab", "cronjob.yaml", "dkron.json", "trim.timer", "ofelia.ini", "compose.yaml", "eventbridge.json",
  "quartz.xml", "table.csv", "jobs.yaml",
];

// oxfmt-ignore
const imports: readonly Row[] = [
  { line: "job import -", input: "" }, { line: "job import - --dry-run", input: "" }, { line: "job import - --crontab", input: "" },
  ...["empty", "blank", "none.json", "comments.cron"].map((name) => `job import {folder}/made/${name}`),
  ...formats.map((name) => `job import {folder}/made/${name} --tz UTC --dry-run`),
  { line: "job import {folder}/made/cronjob.yaml --tz UTC --dry-run", home: "nothing" },
  "job import {folder}/made/system.cron --user-column --prefix web1- --tz UTC --dry-run",
  "job import {folder}/made/jobs.ndjson", "job import {folder}/made/jobs.ndjson", "job import {folder}/made/jobs.ndjson --from 2",
  "job import {folder}/made/changed.ndjson", "job import {folder}/made/changed.ndjson --keep",
  "job import {folder}/made/changed.ndjson --update", "job import {folder}/made/broken.cron --tz UTC",
  "job import {folder}/made/user.cron --tz UTC", "job import {folder}/made/user.cron --tz UTC",
  "job get cron-6edcc5", "job get backup-6edcc5", "job get nobody-6edcc5", "job export --type noop",
  "job export --out {folder}/made/export.ndjson",
  ...["--check", "--dry-run", "--yes", "--yes", "--check"].map((flag) => `apply {folder}/made/managed.ndjson --name repo ${flag}`),
  ...["", " --yes", " --yes --prune"].map((flags) => `apply {folder}/made/fewer.ndjson --name repo${flags}`),
  "apply {folder}/made/empty --name repo --yes --prune",
];

// oxfmt-ignore
const resources: readonly Row[] = [
  "queue set mail --weight 2 --max-concurrent 3", "queue get mail", "queue pause mail --reason repair", "queue pause mail",
  "queue resume mail", "queue resume mail", "queue rm mail",
  "calendar import days {folder}/made/holidays.ics", "calendar import days {folder}/made/holidays.ics",
  "calendar import none {folder}/made/empty", "calendar ls", "calendar get days", "calendar rm days",
  { line: "secret set db-key", input: "a hidden value\n" }, { line: "secret set empty", input: "" }, "secret ls", "cluster rotate-key",
  "secret rm db-key", "namespace set shop --jobs 5", "namespace ls",
  "alert add ops --on failed --match none --webhook {target}", "alert add --on missed --match none --command true", "alert add silent",
  "alert ls", "alert mute ops 1h", "alert unmute ops", "alert unmute ops", "alert test ops", "alert rm ops",
];

// oxfmt-ignore
const access: readonly Row[] = [
  "token add ci --grant viewer@*", "token add ci --grant viewer@*", "token ls", "token rm ci",
  "access map staff --grant viewer@*", "access ls", "access unmap staff",
  "user add anna --grant viewer@*", "user add anna --grant viewer@*", "user set anna --grant operator@*",
  { line: "user code anna", save: "code" }, { line: "login anna --server {api} --code {saved}", input: `${PASSWORD}\n`, home: "login" },
  { line: "whoami", home: "login" }, { line: "user ls", home: "login" },
  { line: "password", input: `${PASSWORD}\n${PASSWORD} again\n`, home: "login" }, { line: "logout", home: "login" },
  { line: "logout", home: "login" }, { line: "login anna --server {api}", input: "wrong\n", home: "login" },
  "user ls", "user logout anna", "user rm anna", "dashboard", "audit ls --limit 1", "audit verify",
];

// oxfmt-ignore
const cluster: readonly Row[] = [
  ...(["nothing", "dev", "dev-and-node", "two-nodes"] as const).map((home) => ({ line: "queue get default", home })),
  "node drain node-a --reason repair", "node drain node-a", "node resume node-a",
  "cluster pause --reason upgrade", "cluster pause", "cluster status --check", "cluster resume", "cluster grow --jobs 1",
  { line: "top --once", compare: "code" }, "forecast --hours 1",
  { line: "cluster init here=127.0.0.1 --out {folder}/made/cluster", home: "init" },
  { line: "install --for systemd --print", compare: "code" }, { line: "install --for prometheus --print", compare: "code" },
  { line: "completion bash", compare: "code" }, "completion tcsh", { line: "licenses", compare: "code" },
  `start ${CONFIG} --check`, "worker --join {api} --slots none",
  { line: "worker --join {api} --name idle --exit-when-idle 1s", compare: "code" },
  // These commands would change the machine or start a cluster, so they are only called with invalid arguments.
  "uninstall --no-such-flag", "worker install --no-such-flag", "worker check --only nothing -- true",
];

// oxfmt-ignore
const sinceVersion4: readonly Row[] = [
  "job wait hello", "job wait fails-1", "job wait nobody", { line: "job types", compare: "code" },
  ...["keep", "keep", "replace", "replace"]
    .map((mode) => `job add --id upserted ${NIGHTLY} --type noop --owner ${mode} --if-exists ${mode}`),
  "job wait upserted --timeout 1ms", "job ls --prefix managed --count", "job ls --prefix managed --sort name",
  "execution ls --job hello --count", "execution wake {execution:hello}", "execution wake aaaaaaaa-1",
  "dead-letter redrive nobody --resume", "job trigger --prefix oth --skip-paused --dry-run", "namespace set shop --step-runs 5",
  { line: "node settings node-a", compare: "code" }, "node settings nobody",
  "backup schedule", "backup schedule --now", "backup schedule --off", "backup ls", "backup ls {folder}/made",
  `cluster prepare ${CONFIG} --ca {folder}/made/ca --out {folder}/made/prepared`,
  { line: "kubernetes copy {folder}/made/table.csv -", compare: "text" },
  // These commands would reach other machines, so they are only called with invalid arguments.
  "cluster deploy --no-such-flag", "worker remove-pods --no-such-flag",
];

// oxfmt-ignore
const sinceVersion5: readonly Row[] = [
  "job erasures", "job erase nobody", "job erase upserted", "job erase --label user=nobody", "job erase hello", "job erase hello",
  "job add --id delayed --at 2096-01-01T00:00:00Z --type noop --keep-failed 1h", "job signal delayed go 1", "job signal nobody go",
  "job wake --prefix delayed --dry-run", "job wake nobody", "job wake hello", "execution signal aaaaaaaa-1 go",
  ...["get", "cancel", "summarize"].map((verb) => `group ${verb} noop nobody`),
  "queue set shop:mail --fair", "namespace set shop --keep-completed 1d", { line: "cluster bodies", compare: "code" },
];

// oxfmt-ignore
const sinceVersion6: readonly Row[] = [
  "job add --id roomy --at 2096-01-01T00:00:00Z --type noop --label size=large --large-values", "job update delayed --large-values",
  "job add --id restarted --at 2096-01-01T00:00:00Z --type noop --if-exists replace --restart --keep-signals",
  "job trigger nobody --restart --keep-signals", "job trigger roomy --keep-signals",
  "job ls --prefix roomy --next-run 2095-01-01T00:00:00Z/2097-01-01T00:00:00Z",
  ...["trigger", "wake", "pause", "resume", "redrive", "rm"].map((verb) => `job ${verb} --label size=large --dry-run`),
  "job redrive --prefix fails --error nothing --dry-run",
  ...["--prefix roomy", "--label size=large", "--queue nobody --namespace shop --owner nobody", "--search roomy", "--match roomy"]
    .map((filter) => `job export ${filter}`),
  ...["--type noop --prefix upserted", "--label size=none --queue nobody --namespace shop --owner nobody",
    "--search nobody", "--match nobody"]
    .map((filter) => `job backfill ${filter} ${DAYS} --dry-run`),
  "dead-letter ls --count", "dead-letter ls --skip-children --count", "dead-letter ls --only-children",
  ...["redrive", "aside --reason known"].flatMap((verb) =>
    ["--skip-children", "--only-children"].map((flag) => `dead-letter ${verb} --select size=large ${flag} --dry-run`)),
  "group cancel noop nobody --dry-run", "job rm roomy --final", "job rm roomy --final", "job rm nobody --final",
  "job erase roomy --dry-run", "job erase roomy --thorough", "job erase --label user=nobody --thorough --dry-run",
  "schedule reset", "schedule reset nobody", "schedule reset nobody --namespace shop", "cluster expire --dry-run", "cluster expire",
  "cluster free-space --through never", "cluster free-space --through 2026-01-01 --dry-run", "cluster free-space --through 2026-01-01",
  ...["", " --through today"].map((flags): Call => ({ line: `cluster free-space${flags}`, compare: "code" })),
];

// oxfmt-ignore
const sinceVersion7: readonly Row[] = [
  "job add --id patient --at 2096-01-01T00:00:00Z --url {target} --wait-for-target 7d --label site=a --label kind=b", "job get patient",
  "job update patient --wait-for-target 1d", "job update patient --wait-for-target 0s", "job update nobody --wait-for-target 1d",
  ...["job ls", "job export", "execution ls", "dead-letter ls"].map((command) => `${command} --select site=a,kind=b`),
  "job ls --select site=a,kind=none", "dead-letter aside --select site=a,kind=b --reason known --dry-run",
  "alert add typed --on failed --type nothing --skip-children --webhook {target}", "job get typed", "alert rm typed",
  "job rm --prefix patient --final --dry-run", "job rm --prefix patient --final", "job rm --prefix nobody --final",
  "job add --id cramped --max-attempts 1 -- false", { line: "job history cramped", after: "cramped" },
  "dead-letter redrive --prefix cramped --large-values --dry-run", "dead-letter redrive cramped --large-values",
  "dead-letter redrive nobody --large-values", "job redrive nobody --large-values",
  "backup schedule --incremental maybe", "backup schedule --incremental yes",
  "backup schedule --to {folder}/made --cron @yearly --incremental yes --bodies no",
  ...["--give-up-bodies", "--accept-damage"]
    .map((flag) => `restore {folder}/made/absent ${CONFIG} --data-dir {folder}/made/restored ${flag}`),
  `recover ${CONFIG} --data-dir {folder}/made/absent --force-new-cluster --accept-damage --dry-run`,
];

export const script: readonly Call[] = [
  ...emptyCluster,
  ...missing,
  ...jobs,
  ...imports,
  ...resources,
  ...access,
  ...cluster,
  ...sinceVersion4,
  ...sinceVersion5,
  ...sinceVersion6,
  ...sinceVersion7,
].map((row) => (typeof row === "string" ? { line: row } : row));
