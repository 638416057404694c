set_up() {
  one_node
  pawl job add --id report --cron "0 9 * * *" --tz Europe/Berlin -- true
  pawl job pause report
}
