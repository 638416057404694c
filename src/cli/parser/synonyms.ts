// Lets users type the commands and options that they know from kubectl, gh and docker. A real Pawl name always wins over a synonym. Some
// words are ambiguous, or could destroy more than the user expects. For those words, Pawl only prints a hint.

type Table<Value> = ReadonlyMap<string, Value>;

/** Inverts `{ name: "synonym, synonym" }` into a map from each synonym to its possible names, in order. */
function invertTable(rows: Readonly<Record<string, string>>): Table<readonly string[]> {
  const table = new Map<string, readonly string[]>();
  for (const [canonical, texts] of Object.entries(rows)) {
    for (const typed of texts.split(", ")) table.set(typed, [...(table.get(typed) ?? []), canonical]);
  }
  return table;
}

/** Synonyms for each command group. A plural on its own, as in `pawl jobs`, runs `ls`. */
export const nouns = invertTable({
  job: "job, jobs, cronjob, cronjobs, cj",
  execution: "execution, executions, runs",
  "dead-letter": "dead-letter, dead-letters, deadletter, deadletters, dlq",
  alert: "alert, alerts",
  schedule: "schedule",
  cluster: "cluster",
  node: "node, nodes, workers",
  queue: "queue, queues",
  operation: "operation, operations",
  namespace: "namespace, namespaces, ns",
  secret: "secret, secrets",
  calendar: "calendar, calendars",
  user: "user, users",
  token: "token, tokens",
  audit: "audit",
});

/** Subcommands. If a synonym has several meanings, the first one that exists in the group wins. */
export const verbs = invertTable({
  get: "describe, inspect, view, show, info, status",
  show: "get, describe, inspect, view, info",
  ls: "list, ps",
  status: "get, describe, inspect, view, show, info, ls, list, members",
  add: "create, new, submit",
  update: "edit, patch, set",
  set: "update, edit, patch",
  rm: "delete, del, remove",
  trigger: "run",
  redrive: "retry, rerun",
  pause: "suspend, disable",
  resume: "unpause, unsuspend, enable, uncordon",
  drain: "cordon",
  logs: "log, output",
  history: "runs, executions",
});

/** Synonyms for whole commands, matched at the start of the line. */
export const phrases = invertTable({
  "--version": "version, -v",
  "cluster status": "status, info, cluster-info, members",
  "job ls": "ls, list, ps, get all, schedules, schedule ls, schedule list",
  "job get": "get, describe, inspect, show",
  "job add": "add, create",
  "job update": "update",
  "job logs": "logs, log",
  "job history": "history",
  "job why": "why",
  "job trigger": "trigger, run",
  "job pause": "pause",
  "job resume": "resume, unpause",
  "job import": "import",
  "job export": "export",
  apply: "job apply",
  "execution ls": "run list, run ls",
  "execution get": "run view",
  "execution logs --follow": "run watch",
  "execution cancel": "run cancel",
  "schedule next": "next",
  "node drain": "drain, cordon",
  "node resume": "uncordon",
  top: "stats",
  dashboard: "ui, browse",
  login: "auth login",
  logout: "auth logout",
  whoami: "auth status, auth whoami",
});

/** If a synonym has several meanings, the first one that the command supports wins. */
export const options = invertTable({
  "--id": "--name",
  "--cron": "--schedule",
  "--every": "--interval",
  "--tz": "--timezone, --time-zone",
  "--file": "-f, --filename",
  "--config": "-c",
  "--header": "-H",
  "--method": "-X",
  "--namespace": "-n",
  "--count": "-n",
  "--label": "-l, --selector, --labels, --select",
  "--limit": "-L",
  "--status": "--state",
  "--yes": "-y, --auto-approve",
});

export const formatOptions: readonly string[] = ["-o", "--output", "--format"];
/** `ls` ignores these options, because it already lists everything. */
export const everythingOptions: readonly string[] = ["-a", "-A", "--all", "--all-namespaces"];

/**
 * Each entry pairs a hint with the mistaken commands that trigger it. A hint takes precedence over a synonym. In the lists of commands,
 * "job -e" means -e on any `job` command, and NAME means any unexpected argument.
 */
export const hints = invertTable({
  "To stop a run: pawl execution cancel ID. To stop scheduling a job: pawl job pause JOB. To delete it: pawl job rm JOB":
    "stop, kill, cancel, job stop, job kill, job cancel, execution stop, execution kill, execution rm, execution delete",
  "To run a job now: pawl job trigger JOB. To resume a paused job: pawl job resume JOB": "restart, start NAME, job start, job restart",
  "Specify what to delete, for example: pawl job rm JOB": "rm, delete, remove",
  "Give the folder or file without a flag: pawl apply PATH": "apply -f, apply --file, apply --filename",
  "To see what an apply would change: pawl apply PATH --dry-run": "plan, diff",
  "To import your crontab: crontab -l | pawl job import - --dry-run. To list jobs: pawl job ls": "cron, crontab, -l, -e",
  "To change a job: pawl job update JOB --cron ...": "edit",
  "To run a command once: pawl job add -- COMMAND": "exec, job exec",
  "To try Pawl: pawl dev. To run a node: pawl start": "up, serve, server, agent, daemon",
  "To run a job again: pawl job redrive JOB, or pawl job trigger JOB": "execution retry, execution rerun",
  "To create a secret or replace its value: pawl secret set NAME": "secret add, secret create",
  "Pawl never shows a secret's value. To list secrets: pawl secret ls": "secret get, secret show, secret describe",
  "A queue is created when a job first uses it: pawl job add --queue NAME": "queue add, queue create",
  "A namespace is created when a job first uses it: pawl job add --namespace NAME": "namespace add, namespace create",
  "To take a node out of service: pawl node drain ID. To remove a member: pawl cluster remove ID": "node rm, node delete, node remove",
  "To add a member: pawl cluster add ID. To set up a cluster: pawl cluster init": "cluster create, cluster new",
  "To remove a member: pawl cluster remove ID": "cluster rm, cluster delete",
  "To show one job: pawl job get JOB. To filter the list, use --search": "job ls NAME",
  "To run a container once: pawl job add --image IMAGE -- COMMAND": "job trigger --rm, job trigger -d, job trigger -i, job trigger --image",
  "To run an existing job now: pawl job trigger JOB": "job add --from",
  "Change the directory in the command: -- sh -c 'cd DIRECTORY && COMMAND'": "job --cwd, job --workdir",
  "Commands run as the node's user, or as the one in its shell.user setting": "job --user, job -u",
  "To cancel the job's current runs as well, use --running": "job rm -f, job rm --force",
  "Pipe the output instead: | tail": "job logs --tail, job logs -n, execution logs --tail, execution logs -n",
  "To find an older run: pawl job history JOB. To see its output: pawl execution logs ID":
    "job logs --previous, job logs -p, job logs --since",
  "Job ids are unique across namespaces, so leave it out": "job get -n, job get --namespace, job logs --namespace",
  "Put the command last, after --, as in: -- sh -c 'date >> log'": "job --command, job --cmd, job --shell, job --exec",
  "Set environment variables in the command: -- env NAME=value COMMAND": "job -e, job --env",
  "Use --max-attempts, which counts the first attempt too": "job --retries, job --retry, job --restart",
  "To get an email when a job fails: pawl alert add --on failed --email ADDRESS": "job --mailto, job --email",
  "To run a job on one node, use --node; on all of them, --every-node": "job add --host, job add --all-nodes",
  "For a live view, use pawl top or pawl dashboard": "job -w, job --watch, execution -w, execution --watch",
  "For scripts, use --json": "job -q, job --quiet, execution -q, execution --quiet",
  "Give the file without a flag: pawl job import FILE": "job import -f, job import --file",
  "To see when an expression fires, without adding a job: pawl schedule next EXPRESSION": "job add --dry-run",
  "To wait for the run and see its output: pawl job logs -f JOB": "job trigger --wait, job trigger -f, job add --wait",
});
