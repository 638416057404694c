// Owns: the unit by which systemd runs a node. docs/install/pawl.service shows it.

import { places } from "./form.ts";
import type { Form, ServiceSetup } from "./form.ts";

export function systemdForm(program: ServiceSetup): Form {
  return {
    file: places.unit,
    mode: 0o644,
    text: unit(program),
    next: ["systemctl daemon-reload && systemctl enable --now pawl", "systemctl status pawl"],
  };
}

/** bin/pawl sets it by itself, with more. */
const ARENAS = `# glibc would keep memory that nothing uses.
Environment=MALLOC_ARENA_MAX=2
`;

const HARDENED = `# What follows also holds for commands and plugins of jobs.
# Where they need more, write below [Service] of \`systemctl edit pawl\`:
#   files elsewhere         ReadWritePaths=/srv/reports       in /home: ProtectHome=no
#   shell.user              AmbientCapabilities=CAP_CHOWN CAP_DAC_READ_SEARCH CAP_KILL CAP_SETGID CAP_SETUID
#                           and CapabilityBoundingSet= with the same
#   container jobs          SupplementaryGroups=docker        as whoever may use Docker is root, the rest then holds back nobody
#   sudo, or all there is   \`systemctl edit --full pawl\`, and no line from here to UMask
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

/** A sandbox would also confine the jobs, and a process that may change its user can leave it anyway. */
function forJobs(user: string): string {
  return `# Shell jobs run as ${user}, and may do what that user may do, as under cron. They can't read the node's token, keys or data.
# Pawl needs these capabilities to start and stop them. The jobs inherit none of them.
AmbientCapabilities=CAP_CHOWN CAP_DAC_READ_SEARCH CAP_KILL CAP_SETGID CAP_SETUID
UMask=0022
# For the results and checkpoints of jobs.
RuntimeDirectory=pawl
`;
}

function unit({ argv, isPacked, jobsUser }: ServiceSetup): string {
  return `# A node of Pawl, as \`pawl install\` writes it. Change it with \`systemctl edit pawl\`: what stands there wins, and stays.

[Unit]
Description=Pawl, a clustered job scheduler
Wants=network-online.target
After=network-online.target time-sync.target

[Service]
# Pawl says when it serves and, as long as its core answers, that it lives. The program systemd-notify says it, hence "all".
Type=notify
NotifyAccess=all
WatchdogSec=2min
WatchdogSignal=SIGKILL
ExecStart=${argv.join(" ")} start --config ${places.settings} --auth-admin-token-file \${CREDENTIALS_DIRECTORY}/admin.token
# Only root can read the token. After a change of it: systemctl restart pawl
LoadCredential=admin.token:${places.token}
# Settings of this machine alone, and passwords: PAWL_NODE_ID=node-b, PAWL_EMAIL_URL=smtp://...
EnvironmentFile=-${places.environment}
${isPacked ? ARENAS : ""}
User=${places.user}
StateDirectory=pawl
StateDirectoryMode=0700
# What root has put there: certificates, a restored backup.
ExecStartPre=+/bin/chown -R ${places.user}: ${places.data}

# A large state takes its time to load. To stop takes 30 s at most; what jobs have started is ended by Pawl.
TimeoutStartSec=infinity
TimeoutStopSec=45
KillMode=mixed
# 2: the settings are wrong, and stay so.
Restart=on-failure
RestartSec=3
RestartPreventExitStatus=2
LimitNOFILE=65536
# A job that takes too much memory ends alone.
OOMPolicy=continue
# Control groups for commands: nothing that they start is left behind.
Delegate=yes

${jobsUser === undefined ? HARDENED : forJobs(jobsUser)}
[Install]
WantedBy=multi-user.target
`;
}
