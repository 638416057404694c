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
const ARENAS = `# glibc would keep memory that nothing uses.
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
# A node of Pawl, as \`pawl install\` writes it. Change what is set here in /etc/conf.d/pawl: an update leaves that alone.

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
# To stop takes 30 s at most; what jobs have started is ended by Pawl.
: "\${retry:=TERM/45/KILL/5}"

# Settings of this machine alone, and passwords: PAWL_NODE_ID=node-b, PAWL_EMAIL_URL=smtp://...
# The file is read, not run, so a password may contain $ and other characters of the shell.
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
	# What root has put there: certificates, a restored backup.
	chown -R "$command_user" ${places.data}
}
`;
}
