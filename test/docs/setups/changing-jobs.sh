# The number of runs in a week, and the job's last run, depend on when the page is typed.
# varies: \b[456](?= [a-z])
# varies: (?<=^report +shell .*Berlin ).*
set_up() {
  one_node
  stand_in make-report true
  pawl job add --id report --cron "0 9 * * 1-5" --tz Europe/Berlin -- make-report
  for job in leads quotes; do pawl job add --id $job --cron @yearly --label team=sales --type noop; done
}
