set_up() {
  three_machines
  # Like the real one, it prints nothing, and refuses a capacity that isn't a number.
  printf '#!/bin/bash\n[[ $5 == --desired-capacity && $6 =~ ^[0-9]+$ ]]\n' > /usr/local/bin/aws
  chmod 755 /usr/local/bin/aws
}

# As docs/upgrades.md says. The drain outlasts the restart.
upgrade_worker() {
  pawl node drain web4 --wait 2h
  ssh -t web4 'sudo install pawl /usr/local/bin/pawl && sudo systemctl restart pawl'
  await ssh web4 test -e /run/pawl/attached
  await prints '^web4 +draining' pawl node ls
  pawl node resume web4
  pawl job add --id who --tag gpu -- id -un
  await prints '^pawl-jobs' pawl job logs who
}

# The worker was given only web1.
remove_first_member() {
  await lead web2
  pawl cluster remove web1 --force
  ssh -t web1 sudo pawl uninstall --purge --yes
  ssh -t web4 sudo systemctl restart pawl
  await ssh web4 test -e /run/pawl/attached
  pawl job add --id back --tag gpu -- echo back
  await prints '^back' pawl job logs back
}

before() {
  case $1 in
    "pawl node demand"*) upgrade_worker; pawl job add --id train --in 4m --tag gpu --type noop ;;
    machines=*) remove_first_member ;;
  esac
}
