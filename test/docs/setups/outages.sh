# varies: (?<=leader )web\d
# varies: (?<=cluster )[a-z0-9]{20}
set_up() {
  three_machines
  pawl job add --id nightly --at 2040-01-01T03:00:00Z -- /usr/local/bin/nightly-backup
  ssh web3 systemctl stop pawl
}

wipe() { ssh $1 pawl uninstall --purge --yes; }

# The commands under "A machine lost its disk".
replace() {
  scp -qr pawl-cluster/$1 $1:
  ssh $1 "$1/pawl install --from $1 || { pawl resync --discard --config /etc/pawl/pawl.toml && $1/pawl install --from $1; }"
}

before() {
  case $1 in
    *"systemctl stop pawl && sudo pawl resync"*) await three_voters;;
    "scp -qr pawl-cluster/web3 web3:") await three_voters; wipe web3;;
    "ssh -t web1 sudo systemctl stop pawl") await three_voters; wipe web2; wipe web3;;
    "pawl cluster init --remove"*) await pawl job get nightly;;
    "pawl cluster status --check") replace web2; replace web3; await three_voters;;
  esac
}
