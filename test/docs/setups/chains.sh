set_up() {
  one_node
  pawl job add --id extract --cron @yearly --type noop
}
