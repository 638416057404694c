// Section headings and examples for --help. Commands and options that aren't listed here appear in the last section.

/** Maps a heading to its commands or options. A name that ends in "-" matches by prefix. */
type Sections = Readonly<Record<string, string>>;

const jobSections: Sections = {
  "Common options:": "--id --when --cron --tz --every --at --in --url --timeout --max-attempts --tag --unset --file",
  "What to run:": "--stdin --method --header --body --image --container-user --template --type --payload --input",
  "When to run:":
    "--rrule --before --expires --after --after-end --start-at --end-at --max-executions --jitter " +
    "--anchor --calendar --on-holiday --dst- --paused",
  "Where to run:": "--node --every-node --at-boot",
  "Failures, overlaps and missed runs:":
    "--retry-delay --heartbeat-timeout --give-up-on-timeout --wait-for-target --lost-if-evicted --at-most-once --overlap --misfire",
  "Limits and queues:": "--priority --queue --max-concurrent --concurrency-key --cpu --memory",
  "Organizing jobs:": "--description --owner --label --namespace",
};

/** Keyed by command path; "" is `pawl` itself. */
export const commandSections: Readonly<Record<string, Sections>> = {
  "": {
    "Common commands:": "dev job apply alert dashboard schedule inbox",
    "Run and queue commands:": "execution dead-letter group queue operation calendar secret top forecast",
    "Cluster commands:": "start install uninstall cluster node worker health kubernetes",
    "Access commands:": "login logout whoami password user access token namespace audit",
    "Backup commands:": "backup restore",
    "Repair commands:": "resync recover",
  },
  cluster: {
    "Common commands:": "status pause resume",
    "Setup and deployment commands:": "init deploy certs prepare",
    "Membership commands:": "add remove promote transfer",
  },
  job: { "Common commands:": "add ls get logs history why trigger skip update pause resume rm import" },
};

export const optionSections: Readonly<Record<string, Sections>> = {
  "job add": jobSections,
  "job update": jobSections,
  start: {
    "Common options:": "--config --node-id --check --data-dir --shell-enabled --worker-tags --join",
    "This node and its cluster:": "--node- --cluster- --peer-",
    "API and access:": "--api- --auth-",
    "Running jobs:": "--worker- --shell- --http- --container-",
    "Email and alerts:": "--email- --alerts-",
    "Storage and logging:": "--history- --storage- --log-",
  },
};

export const examples: Readonly<Record<string, string>> = {
  "": `
Examples:
  pawl dev                                     try Pawl on this machine
  pawl job add --id backup --cron "0 3 * * *" -- /usr/local/bin/backup
  pawl job ls                                  list jobs and their last results
  pawl job logs backup                         print the newest run's output
  crontab -l | pawl job import - --dry-run     preview your crontab as jobs`,
  execution: `
"pawl runs" is short for "pawl execution". "pawl run JOB" triggers a job.`,
  start: `
Examples:
  pawl start --config cluster.toml --node-id node-a --check
  pawl start --config cluster.toml --node-id node-a

To try Pawl without any settings, use \`pawl dev\`.`,
};
