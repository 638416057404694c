# One job is paused, and another has failed.
set_up() {
  one_node
  pawl job add --id report --cron "0 9 * * *" --tz Europe/Berlin -- true
  pawl job pause report
  pawl job add --id backup --cron "0 3 1 1 *" --max-attempts 1 -- sh -c 'echo "pg_dump: connection refused" >&2; exit 1'
  pawl job trigger backup
  await prints backup pawl dead-letter ls
}
