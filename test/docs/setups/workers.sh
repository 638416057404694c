# varies: (?<=\b0 of )\d+
set_up() {
  three_machines
  cp pawl-cluster/ca.pem .
  # Like the real one, it prints nothing, and refuses a capacity that isn't a number.
  printf '#!/bin/bash\n[[ $5 == --desired-capacity && $6 =~ ^[0-9]+$ ]]\n' > /usr/local/bin/aws
  chmod 755 /usr/local/bin/aws
}

before() {
  case $1 in
    "pawl node demand"*) pawl job add --id train --in 4m --tag gpu --type noop ;;
  esac
}
