// Replaces a test network's stubs for ssh and sudo with the real programs. Each machine runs its own sshd, inside its own namespaces.

import assert from "node:assert/strict";
import { appendFileSync, readFileSync } from "node:fs";
import { until } from "../processes.ts";
import { ADMIN, type Lan } from "./lan.ts";

export const SUDO_PASSWORD = "correct horse";

const SSHD = "/usr/sbin/sshd -D -e -f /dev/null -h /etc/host_key -o AuthorizedKeysFile=/etc/authorized_keys";
const SET_UP = `rm /usr/local/bin/sudo && mkdir -p /run/sshd /etc/pam.d
  echo sshd:x:100:65534::/run/sshd:/usr/sbin/nologin >> /etc/passwd
  echo "127.0.1.1 $(hostname)" >> /etc/hosts
  printf '%s:%s:20000::::::\\n' root '*' anna "$(openssl passwd -6 '${SUDO_PASSWORD}')" > /etc/shadow
  printf '%s required pam_unix.so nodelay\\n' auth account session > /etc/pam.d/sudo
  echo 'anna ALL=(ALL) NOPASSWD: ALL' > /etc/sudoers
  ssh-keygen -q -t ed25519 -N '' -f /etc/host_key
  systemd-run --unit sshd ${SSHD}`;

export async function succeed(lan: Lan, machine: string, line: string, code = 0): Promise<string> {
  const result = await lan.type(machine, line);
  assert.equal(result.code, code, `${machine}$ ${line}\n${result.text}`);
  return result.text;
}

/** The first machine is an alias in the ssh configuration, which logs in as root. The others are reached by address, as anna. */
export async function startSshd(lan: Lan, machines: Readonly<Record<string, string>>): Promise<void> {
  await succeed(lan, ADMIN, "rm /usr/local/bin/ssh /usr/local/bin/scp && mkdir .ssh && ssh-keygen -q -t ed25519 -N '' -f .ssh/id_ed25519");
  const [[alias, host] = []] = Object.entries(machines);
  appendFileSync(lan.path(ADMIN, "/root/.ssh/config"), `Host ${alias}\nHostName ${host}\nUser root\nHost *\nUser anna\n`);
  for (const [name, address] of Object.entries(machines)) {
    appendFileSync(lan.path(name, "/etc/authorized_keys"), readFileSync(lan.path(ADMIN, "/root/.ssh/id_ed25519.pub")));
    await succeed(lan, name, `set -e; ${SET_UP}`);
    appendFileSync(lan.path(ADMIN, "/root/.ssh/known_hosts"), `${address} ${readFileSync(lan.path(name, "/etc/host_key.pub"), "utf8")}`);
    await until(`sshd listens on ${name}`, 20_000, async () => (await succeed(lan, name, "ss -ltn")).includes(":22 "));
  }
}
