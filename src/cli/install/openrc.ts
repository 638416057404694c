// Owns: the script by which OpenRC runs a node. docs/install/pawl.initd shows it.

import { places } from "./form.ts";
import type { Form, ServiceSetup } from "./form.ts";

export function openrcForm(program: ServiceSetup): Form {
  return {
    file: places.initScript,
    mode: 0o755,
    text: script(program),
    next: ["rc-update add pawl default && rc-service pawl start", "rc-service pawl status", "tail /var/log/pawl/pawl.log"],
  };
}

/** bin/pawl sets it by itself, with more. */
const ARENAS = `# Stop glibc from holding on to unused memory.
export MALLOC_ARENA_MAX=2
`;

/** Not every build of OpenRC can pass on capabilities. */
function userLines(jobsUser: string | undefined): string {
  if (jobsUser === undefined) return `: "\${command_user:=${places.user}:${places.user}}"`;
  return `# The node needs root to start shell jobs as ${jobsUser}.\n: "\${command_user:=root:root}"`;
}

function script({ argv: [command, ...more], isPacked, jobsUser }: ServiceSetup): string {
  const first = more.map((word) => `${word} `).join("");
  return `#!/sbin/openrc-run
# A Pawl node, written by \`pawl install\`. Override these values in /etc/conf.d/pawl, which updates don't touch.

name="Pawl"
description="Pawl, a clustered job scheduler"

supervisor="supervise-daemon"
: "\${command:=${command}}"
: "\${command_args:=${first}start --config ${places.settings} --auth-admin-token-file ${places.token}}"
${userLines(jobsUser)}
: "\${output_log:=/var/log/pawl/pawl.log}"
: "\${error_log:=/var/log/pawl/pawl.log}"
: "\${rc_ulimit:=-n 65536}"
: "\${umask:=${jobsUser === undefined ? "077" : "022"}}"
: "\${respawn_delay:=3}"
: "\${respawn_max:=0}"
# Stopping takes up to 30 s. Pawl stops the processes that jobs started.
: "\${retry:=TERM/45/KILL/5}"

# Per-machine settings and passwords: PAWL_NODE_ID=node-b, PAWL_EMAIL_URL=smtp://...
# The file is read, not run, so a password may contain $ and other shell characters.
if [ -r ${places.environment} ]; then
	while read -r line || [ -n "$line" ]; do
		line=\${line#export }
		case $line in [A-Za-z_]*=*) ;; *) continue ;; esac
		value=\${line#*=}
		case $value in \\"*\\" | \\'*\\') value=\${value#?}; value=\${value%?} ;; esac
		export "\${line%%=*}=$value"
	done < ${places.environment}
fi
${isPacked ? ARENAS : ""}
depend() {
	need net
	use dns logger
	after firewall ntp-client chronyd ntpd
}

start_pre() {
	checkpath -d -m 0700 -o "$command_user" ${places.data} /var/log/pawl || return 1
	checkpath -f -m 0640 -o "root:\${command_user#*:}" ${places.token} || return 1
	# Take ownership of files that root put there, such as certificates or a restored backup.
	chown -R "$command_user" ${places.data}
}
`;
}
