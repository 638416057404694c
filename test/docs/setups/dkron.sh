# `curl` stands in for a Dkron server with one job.
set_up() {
  one_node --worker-tags dkron
  echo '[{"name": "report", "schedule": "0 0 4 * * *", "executor": "shell", "executor_config": {"command": "date"}}]' > /tmp/jobs.json
  stand_in curl 'if [[ $* == *toggle ]]; then jq ".[0] | .disabled = true" /tmp/jobs.json; else cat /tmp/jobs.json; fi'
}
