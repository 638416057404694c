# One user has two finished jobs.
set_up() {
  one_node
  for job in welcome-42 invoice-42; do
    pawl job add --id $job --type noop --label user=42
    await is_completed $job
  done
}

is_completed() { pawl job get "$1" --json | jq -e '.status == "completed"'; }
