# `curl` stands in for a Dkron server with one job.
set_up() {
  one_node --worker-tags dkron
  echo '[{"name": "report", "schedule": "0 0 4 * * *", "executor": "shell", "executor_config": {"command": "date"}}]' > /tmp/jobs.json
  stand_in curl 'cat /tmp/jobs.json'
}
