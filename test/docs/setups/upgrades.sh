# The new executable is a copy of the old one.
set_up() { three_machines; cp /usr/local/bin/pawl .; }

# The page has the reader repeat the commands for web1 on the other two machines.
upgrade() { sed s/web1/$1/g /tmp/steps > /tmp/repeated; bash -e /tmp/repeated; }
is() { test "$(pawl job history $1 --json | jq -c 'map(.status)')" = "[\"$2\"]"; }

# Both runs are unfinished in the backup. `long` finishes before the rollback, and `stuck` never starts.
add_runs() {
  pawl job add --id long --node web1 -- sh -c 'until [ -e /tmp/finish ]; do sleep 0.1; done'
  pawl job add --id stuck --tag nowhere --at 2040-01-01T00:00:00Z -- true
  pawl job trigger stuck
  pawl job add --id tick --every 1s --node web1 -- sh -c 'echo $PAWL_SCHEDULED_AT >> /tmp/ticks'
  await is long running
}

# As in backup.md.
bring_members_back() {
  for n in 2 3; do
    pawl cluster add web$n --peer 10.0.0.$n:7600 --api https://10.0.0.$n:7500 --no-wait
    ssh web$n 'pawl resync --config /etc/pawl/pawl.toml && systemctl start pawl'
  done
  await is long queued
}

before() {
  case $1 in
    "scp -q pawl web1:" | "pawl node drain web1"*) echo "$1" >> /tmp/steps;;
    "pawl node drain web3"*) upgrade web2; add_runs;;
    "pawl backup before"*) ssh web1 cat /var/lib/pawl/cluster.key > cluster.key;;
    "sudo install pawl "*) upgrade web3;;
    "pawl cluster pause"*) ssh web1 touch /tmp/finish; await is long completed; await ssh web1 test -s /tmp/ticks;;
    "pawl node resume web3"*) bring_members_back;;
    "pawl cluster status --check")
      is long cancelled; is stuck queued
      test -z "$(ssh web1 sort /tmp/ticks | uniq -d)"; await three_voters;;
  esac
}
