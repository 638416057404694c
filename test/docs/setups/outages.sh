# varies: (?<=leader )web\d
# varies: (?<=cluster )[a-z0-9]{20}
set_up() {
  three_machines
  pawl job add --id nightly --at 2040-01-01T03:00:00Z -- /usr/local/bin/nightly-backup
  ssh web3 systemctl stop pawl
}

wipe() { ssh $1 pawl uninstall --purge --yes; }

before() {
  case $1 in
    "pawl cluster deploy --resync web3") await three_voters;;
    "pawl cluster deploy") await three_voters; wipe web3;;
    "ssh -t web1 sudo systemctl stop pawl") await three_voters; wipe web2; wipe web3;;
    "pawl cluster status --check") pawl job get nightly;;
  esac
}
