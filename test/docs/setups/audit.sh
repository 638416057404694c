# varies: \b[0-9a-f]{64}\b
set_up() {
  one_node
  pawl login --code "$(pawl user add ben --grant admin@reports --json | jq -r .code)" <<< "correct horse battery"
  pawl user add dora --grant viewer@reports
  pawl job add --id reports-weekly --every 7d --type noop
  pawl job add --id reports-daily --every 1d --type noop
  pawl job rm reports-weekly
  pawl job rm --prefix reports-
  pawl logout
}
