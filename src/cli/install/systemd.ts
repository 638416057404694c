// The systemd unit for a node or worker. docs/install/pawl.service shows the unit for a node.

import { nodeExitSecondsOf, places, stopSecondsOf, type ServiceFile, type ServiceSetup, type WorkerSetup } from "./service.ts";

export function systemdForm(program: ServiceSetup): ServiceFile {
  return {
    file: places.unit,
    mode: 0o644,
    text: unit(program),
    next: ["systemctl daemon-reload && systemctl enable --now pawl", "systemctl status pawl"],
  };
}

/** Only the single executable needs these lines, because bin/pawl sets MALLOC_ARENA_MAX itself. */
const ARENAS = `# Stop glibc from holding on to unused memory.
Environment=MALLOC_ARENA_MAX=2
`;

/** The script that removes a node's containers. src/worker/remote/start-guardian.ts writes it, but only if container jobs are enabled. */
const CLEANUP = `${places.runtime}/remove-containers.sh`;

const HARDENED = `# These restrictions also apply to the commands and plugins that jobs run.
# If jobs need more, run \`systemctl edit pawl\` and add this under [Service]:
#   other directories       ReadWritePaths=/srv/reports       in /home: ProtectHome=no
#   shell.user              AmbientCapabilities=CAP_CHOWN CAP_DAC_READ_SEARCH CAP_KILL CAP_SETGID CAP_SETUID
#                           and CapabilityBoundingSet= with the same list
#   container jobs          SupplementaryGroups=docker        Docker access equals root, so this defeats the other restrictions
#   sudo, or everything     run \`systemctl edit --full pawl\` and delete the lines from here to UMask
NoNewPrivileges=yes
CapabilityBoundingSet=
ProtectSystem=strict
ProtectHome=yes
PrivateTmp=yes
PrivateDevices=yes
ProtectClock=yes
ProtectHostname=yes
ProtectKernelLogs=yes
ProtectKernelModules=yes
ProtectKernelTunables=yes
RestrictAddressFamilies=AF_INET AF_INET6 AF_NETLINK AF_UNIX
RestrictNamespaces=yes
RestrictRealtime=yes
RestrictSUIDSGID=yes
LockPersonality=yes
SystemCallArchitectures=native
SystemCallFilter=@system-service
SystemCallErrorNumber=EPERM
UMask=0077
`;

/**
 * Leaves out systemd's sandbox settings, because they would restrict the jobs too. Besides, a service that can switch users could escape
 * the sandbox.
 */
function shellJobLines(user: string, role: string): string {
  return `# Shell jobs run as ${user}, with that user's permissions, as in cron. They can't read the ${role}'s token, keys or data.
# Pawl needs these capabilities to start and stop them. The jobs inherit none of them.
AmbientCapabilities=CAP_CHOWN CAP_DAC_READ_SEARCH CAP_KILL CAP_SETGID CAP_SETUID
UMask=0022
`;
}

/** With the "-", the node starts even if a folder is missing. */
function backupLines({ backupFolders = [] }: ServiceSetup): string {
  if (backupFolders.length === 0) return "";
  return `# The folders in backup.folders.\nReadWritePaths=${backupFolders.map((folder) => `-${folder}`).join(" ")}\n\n`;
}

function nodeLines(setup: ServiceSetup): string {
  const { argv, isPacked } = setup;
  return `# Pawl reports when it's ready, and pings the watchdog while its core responds. It does so through systemd-notify, hence "all".
Type=notify
NotifyAccess=all
WatchdogSec=2min
WatchdogSignal=SIGKILL
ExecStart=${argv.join(" ")} start --config ${places.settings} --auth-admin-token-file \${CREDENTIALS_DIRECTORY}/admin.token
# Only root can read the token. After changing it, run: systemctl restart pawl
LoadCredential=admin.token:${places.token}
# Per-machine settings and passwords: PAWL_NODE_ID=node-b, PAWL_EMAIL_URL=smtp://...
EnvironmentFile=-${places.environment}
${isPacked ? ARENAS : ""}
User=${places.user}
StateDirectory=pawl
StateDirectoryMode=0700
# Take ownership of files that root put there, such as certificates or a restored backup.
ExecStartPre=+/bin/chown -R ${places.user}: ${places.data}

# Loading a lot of data can be slow. Stopping takes up to ${nodeExitSecondsOf(setup)} s, and Pawl stops the processes that jobs started.
TimeoutStartSec=infinity`;
}

function workerLines({ argv, isPacked }: ServiceSetup, { socketGroup }: WorkerSetup): string {
  const group = socketGroup === undefined ? "" : `# The group of the Docker or Podman socket.\nSupplementaryGroups=${socketGroup}\n`;
  return `Type=exec
ExecStart=${argv.join(" ")} worker --token-file \${CREDENTIALS_DIRECTORY}/worker.token
# Only root can read the token. After changing it, run: systemctl restart pawl
LoadCredential=worker.token:${places.workerToken}
# The worker remembers the members, in case those in --join are removed.
StateDirectory=pawl-worker
StateDirectoryMode=0700
Environment=PAWL_WORKER_MEMBERS_FILE=${places.workerMembers}
# Your own variables, such as those that plugins need, and then the worker's options.
EnvironmentFile=-${places.environment}
EnvironmentFile=${places.workerOptions}
${isPacked ? ARENAS : ""}
User=${places.user}
${group}
# Covers --grace, and the time to stop what still runs and report it.`;
}

function unit(setup: ServiceSetup): string {
  const { jobsUser, worker } = setup;
  const [role, command] = worker === undefined ? ["node", "pawl install"] : ["worker", "pawl worker install"];
  return `# A Pawl ${role}, written by \`${command}\`. To change it, use \`systemctl edit pawl\`: those overrides survive updates.

[Unit]
Description=Pawl, a clustered job scheduler
Wants=network-online.target
After=network-online.target time-sync.target

[Service]
${worker === undefined ? nodeLines(setup) : workerLines(setup, worker)}
TimeoutStopSec=${stopSecondsOf(setup)}
KillMode=mixed
# Holds job results, checkpoints, and a script that removes the containers of a killed ${role}.
RuntimeDirectory=pawl
ExecStopPost=-/bin/sh -c 'test ! -f ${CLEANUP} || . ${CLEANUP}'
# Exit code 2 means invalid settings, which a restart won't fix.
Restart=on-failure
RestartSec=3
RestartPreventExitStatus=2
LimitNOFILE=65536
# If a job runs out of memory, the ${role} keeps running.
OOMPolicy=continue
# Commands get their own cgroups, so they can't leave processes behind.
Delegate=yes

${jobsUser === undefined ? backupLines(setup) + HARDENED : shellJobLines(jobsUser, role)}
[Install]
WantedBy=multi-user.target
`;
}
