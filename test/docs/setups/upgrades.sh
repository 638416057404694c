# Without PAWL_TEST_RELEASED_EXECUTABLE, the old executable is the new one with a few more bytes.
set_up() {
  cp /usr/local/bin/pawl .
  if [ -e /var/released ]; then cp /var/released /usr/local/bin/pawl; else echo old >> /usr/local/bin/pawl; fi
  three_machines
  ssh web1 cat /var/lib/pawl/cluster.key > cluster.key
}

is() { test "$(pawl job history $1 --json | jq -c 'map(.status)')" = "[\"$2\"]"; }

# Both runs are unfinished in the backup. `long` finishes before the rollback, and `stuck` never starts.
add_runs() {
  pawl job add --id long --node web1 -- sh -c 'until [ -e /tmp/finish ]; do sleep 0.1; done'
  pawl job add --id stuck --tag nowhere --at 2040-01-01T00:00:00Z -- true
  pawl job trigger stuck
  pawl job add --id tick --every 1s --node web1 -- sh -c 'echo $PAWL_SCHEDULED_AT >> /tmp/ticks'
  await is long running
}

before() {
  case $1 in
    "pawl cluster deploy")
      pawl cluster deploy --only web1,web2
      grep -q MAX_STATE_VERSION pawl-cluster/web3/environment || add_runs;;
    "pawl cluster pause"*) ssh web1 touch /tmp/finish; await is long completed; await ssh web1 test -s /tmp/ticks;;
    "pawl cluster resume"*) await is long queued;;
    "pawl cluster status --check")
      is long cancelled; is stuck queued; pawl job rm stuck
      test -z "$(ssh web1 sort /tmp/ticks | uniq -d)"; await three_voters;;
  esac
}
