# varies: \d+ KiB|(?<=leader )web\d
set_up() {
  three_machines
  pawl job add --id nightly --at 2040-01-01T03:00:00Z -- /usr/local/bin/nightly-backup
  echo correct-horse | pawl secret set db
}

before() {
  case $1 in
    "for n in"*) await pawl job get nightly;;
    "pawl cluster status"*) await three_voters; pawl job get nightly; if prints unreadable pawl secret ls; then false; fi;;
  esac
}

three_voters() { pawl cluster status --json | jq -e '[.members[] | select(.role != "learner" and .healthy)] | length == 3'; }
