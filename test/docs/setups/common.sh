# What a page needs before a reader types its commands. A page's own file here, such as backup.sh for docs/backup.md, overrides these two.
# Both run as the reader, in the reader's home folder. A line `# varies: REGEXP` there names output that differs from run to run.
# A line `# stty columns N` sets the terminal's width.

set_up() { one_node; }
# Gets each command before it is typed, to make something happen in between, such as a crash.
before() { :; }

# Repeats a command until it succeeds. The pauses grow, because each try takes processor time from what it waits for.
await() {
  local pause
  for pause in 0.2 0.4 0.6 0.8 $(yes 1 | head -n 120); do "$@" > /tmp/awaited 2>&1 && return; sleep $pause; done
  echo "never succeeded: $*"; cat /tmp/awaited; return 1
}

# prints PATTERN COMMAND...
prints() { "${@:2}" 2>&1 | grep -E -- "$1"; }

# one_node FLAG...: an empty cluster of the node node-a, which runs commands, reaches localhost and catches mail in its inbox.
one_node() {
  mkdir -m 700 /tmp/node
  (umask 077; head -c 32 /dev/urandom | od -An -tx1 | tr -d ' \n' > /tmp/node/admin.token)
  setsid -f pawl start --node-id node-a --cluster-name production --data-dir /tmp/node/data --auth-admin-token-file /tmp/node/admin.token \
    --shell-enabled true --http-allow-addresses 127.0.0.0/8 --email-inbox /tmp/node/inbox --email-from pawl@localhost \
    "$@" > /tmp/node.log 2>&1
  await pawl cluster status || { cat /tmp/node.log; false; }
  # A node offers its job types a moment later.
  await prints noop pawl node ls --json
}

# `pawl dev` with these flags: three nodes and a few sample jobs.
practice_cluster() {
  setsid -f pawl dev "$@" > /tmp/dev.log 2>&1
  await pawl job get once
}

three_voters() { pawl cluster status --json | jq -e '[.members[] | select(.role != "learner" and .healthy)] | length == 3'; }
lead() { prints "leader $1," pawl cluster status || { pawl cluster transfer $1; false; }; }

# The cluster of docs/three-machines.md, led by web1. The reader is root on a computer beside it. web4 at 10.0.0.4 is an empty machine.
three_machines() {
  pawl cluster init web1=10.0.0.1 web2=10.0.0.2 web3=10.0.0.3 --shell \
    --email-url 'smtp://pawl:secret@mail.example.com:587?tls=required' --email-from pawl@example.com
  for machine in web1 web2 web3; do
    scp -qr pawl-cluster/$machine $machine:
    ssh $machine "sudo $machine/pawl install --from $machine && rm -r $machine"
  done
  await pawl cluster status
  await lead web1
}

# stand_in NAME SCRIPT: a program that these machines don't have.
stand_in() { printf '#!/bin/bash\n%s\n' "$2" | sudo tee /usr/local/bin/$1 > /dev/null; sudo chmod 755 /usr/local/bin/$1; }
