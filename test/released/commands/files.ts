// The files that the recorded commands read: one for each import format, and a few that are empty or wrong.

const noop = (id: string): string => `${JSON.stringify({ job_id: id, job_type: "noop", schedule: { cron: "0 3 * * *" } })}\n`;

const CRONTAB = `MAILTO=""
0 3 * * * $HOME/bin/backup.sh
5 3 * * * /usr/local/bin/report.sh --all
6 3 * * * /usr/local/bin/report.sh --all
10 3 * * * cd /srv && nice -n 5 ./rotate.py >> /dev/null 2>&1
15 3 * * * . ~/.profile; ~/bin/sync.sh
20 3 * * * flock -n /tmp/clean.lock /opt/clean
25 3 * * * cat%first%second
@weekly "/opt/my tools/weekly.sh"
`;

const CRONJOB = `apiVersion: batch/v1
kind: CronJob
metadata: {name: sweep, namespace: shop}
spec:
  schedule: "0 3 * * *"
  jobTemplate:
    spec:
      template:
        spec:
          restartPolicy: Never
          containers: [{name: sweep, image: busybox, command: [echo, swept]}]
`;

const TIMER = `# /etc/systemd/system/trim.timer
[Timer]
OnCalendar=*-*-* 03:00:00

# /etc/systemd/system/trim.service
[Service]
Type=oneshot
ExecStart=/bin/echo trimmed
`;

const COMPOSE = `services:
  web:
    image: busybox
    labels:
      ofelia.enabled: "true"
      ofelia.job-local.flush.schedule: "0 0 3 * * *"
      ofelia.job-local.flush.command: echo flushed
`;

const QUARTZ = `<job-scheduling-data><schedule><trigger><cron>
<name>nightly</name><job-name>invoice</job-name><cron-expression>0 0 3 * * ?</cron-expression>
</cron></trigger></schedule></job-scheduling-data>
`;

const HOLIDAYS = ["BEGIN:VCALENDAR", "BEGIN:VEVENT", "DTSTART;VALUE=DATE:20261225", "SUMMARY:Christmas", "END:VEVENT", "END:VCALENDAR", ""];
const dkron = { name: "Nightly_Sum", schedule: "0 0 3 * * *", executor: "shell", executor_config: { command: "echo summed" } };

export const files: Readonly<Record<string, string>> = {
  empty: "",
  blank: "\n\n",
  "none.json": "[]\n",
  "comments.cron": "# nothing today\n",
  "user.cron": CRONTAB,
  "system.cron": "SHELL=/bin/sh\n17 3 * * * root cd / && run-parts --report /etc/cron.hourly\n",
  "broken.cron": "0 3 * * * /bin/true\n61 3 * * * /bin/false\n",
  anacrontab: "1 5 cron.daily run-parts /etc/cron.daily\n",
  "cronjob.yaml": CRONJOB,
  "dkron.json": JSON.stringify([dkron]),
  "trim.timer": TIMER,
  "ofelia.ini": '[job-local "Flush cache"]\nschedule = 0 0 3 * * *\ncommand = echo flushed\n',
  "compose.yaml": COMPOSE,
  "eventbridge.json": JSON.stringify({ Rules: [{ Name: "nightly", ScheduleExpression: "cron(0 3 * * ? *)", State: "ENABLED" }] }),
  "quartz.xml": QUARTZ,
  "table.csv": "id,when,command\na,daily,true\n",
  "jobs.yaml": '- job_id: of-yaml\n  job_type: noop\n  schedule: {cron: "0 3 * * *"}\n',
  "jobs.ndjson": noop("listed-1") + noop("listed-2"),
  "changed.ndjson": noop("listed-1").replace("0 3", "0 4"),
  "managed.ndjson": noop("managed-1") + noop("managed-2") + noop("managed-3"),
  "fewer.ndjson": noop("managed-1") + noop("managed-2"),
  "holidays.ics": HOLIDAYS.join("\r\n"),
};
