// The OpenRC init script for a node or worker. docs/install/pawl.initd shows the script for a node.

import { nodeExitSecondsOf, places, stopSecondsOf, type ServiceFile, type ServiceSetup } from "./service.ts";

export function openrcForm(program: ServiceSetup): ServiceFile {
  return {
    file: places.initScript,
    mode: 0o755,
    text: script(program),
    next: ["rc-update add pawl default && rc-service pawl start", "rc-service pawl status", "tail /var/log/pawl/pawl.log"],
  };
}

/** Only the single executable needs these lines, because bin/pawl sets MALLOC_ARENA_MAX itself. */
const ARENAS = `# Stop glibc from holding on to unused memory.
export MALLOC_ARENA_MAX=2
`;

/** Runs the service as root if it needs extra privileges, because not every OpenRC build can grant capabilities. */
function userLines({ jobsUser, worker }: ServiceSetup, role: string): string {
  if (jobsUser === undefined && worker?.socketGroup === undefined) return `: "\${command_user:=${places.user}:${places.user}}"`;
  const purpose = jobsUser === undefined ? "use the Docker or Podman socket" : `start shell jobs as ${jobsUser}`;
  return `# The ${role} needs root to ${purpose}.\n: "\${command_user:=root:root}"`;
}

function exportEnvFile(file: string): string {
  return `if [ -r ${file} ]; then
	while read -r line || [ -n "$line" ]; do
		line=\${line#export }
		case $line in [A-Za-z_]*=*) ;; *) continue ;; esac
		value=\${line#*=}
		case $value in \\"*\\" | \\'*\\') value=\${value#?}; value=\${value%?} ;; esac
		export "\${line%%=*}=$value"
	done < ${file}
fi
`;
}

const NODE_START = `	checkpath -d -m 0700 -o "$command_user" ${places.data} /var/log/pawl || return 1
	checkpath -f -m 0640 -o "root:\${command_user#*:}" ${places.token} || return 1
	# Take ownership of files that root put there, such as certificates or a restored backup.
	chown -R "$command_user" ${places.data}`;

const WORKER_START = `	export RUNTIME_DIRECTORY=${places.runtime} PAWL_WORKER_MEMBERS_FILE=${places.workerMembers}
	rm -rf ${places.runtime}
	checkpath -d -m 0755 -o "$command_user" ${places.runtime} || return 1
	checkpath -d -m 0700 -o "$command_user" /var/log/pawl ${places.workerState} || return 1
	checkpath -f -m 0640 -o "root:\${command_user#*:}" ${places.workerToken} || return 1
	# The user changes with --shell and --container.
	chown -R "$command_user" /var/log/pawl ${places.workerState}`;

function script(setup: ServiceSetup): string {
  const {
    argv: [command, ...more],
    isPacked,
    jobsUser,
    worker,
  } = setup;
  const [role, writer, args] =
    worker === undefined
      ? ["node", "pawl install", `start --config ${places.settings} --auth-admin-token-file ${places.token}`]
      : ["worker", "pawl worker install", `worker --token-file ${places.workerToken}`];
  const stopping = worker === undefined ? `takes up to ${nodeExitSecondsOf(setup)} s` : "waits for --grace";
  const first = more.map((word) => `${word} `).join("");
  return `#!/sbin/openrc-run
# A Pawl ${role}, written by \`${writer}\`. Override these values in /etc/conf.d/pawl, which updates don't touch.

name="Pawl"
description="Pawl, a clustered job scheduler"

supervisor="supervise-daemon"
: "\${command:=${command}}"
: "\${command_args:=${first}${args}}"
${userLines(setup, role)}
: "\${output_log:=/var/log/pawl/pawl.log}"
: "\${error_log:=/var/log/pawl/pawl.log}"
: "\${rc_ulimit:=-n 65536}"
: "\${umask:=${jobsUser === undefined ? "077" : "022"}}"
: "\${respawn_delay:=3}"
: "\${respawn_max:=0}"
# Stopping ${stopping}. Pawl stops the processes that jobs started.
: "\${retry:=TERM/${stopSecondsOf(setup)}/KILL/5}"

# Per-machine settings and passwords: PAWL_NODE_ID=node-b, PAWL_EMAIL_URL=smtp://...
# The file is read, not run, so a password may contain $ and other shell characters.
${exportEnvFile(places.environment)}${worker === undefined ? "" : exportEnvFile(places.workerOptions)}${isPacked ? ARENAS : ""}
depend() {
	need net
	use dns logger
	after firewall ntp-client chronyd ntpd
}

start_pre() {
${worker === undefined ? NODE_START : WORKER_START}
}
`;
}
