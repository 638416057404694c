set_up() {
  stand_in close-books 'echo closed'
  one_node
  pawl job add --id payroll --cron @yearly -- echo 'Paid 42 employees'
  pawl job trigger payroll
}
