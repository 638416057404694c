set_up() {
  one_node --worker-slots 1
  for _ in $(seq 51); do echo '{"job_type": "shell", "schedule_time": "2020-01-01T00:00:00Z", "payload": {"argv": ["sleep", "600"]}}'; done > /tmp/jobs.ndjson
  pawl job import /tmp/jobs.ndjson
}
