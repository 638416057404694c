# One after the other, so that they are listed in the same order every time.
set_up() {
  one_node
  for job in sync load; do
    pawl job add --id $job --cron @yearly --max-attempts 1 -- false
    pawl job trigger $job
    await pawl dead-letter show $job
  done
}
