# varies: (?<=--code |/login#)\w+
set_up() { three_machines; }

# Ben types the commands from adding Dora until leaving.
before() {
  case $1 in
    "pawl user add dora"*) pawl login --code "$(pawl user code ben --json | jq -r .code)" <<< "correct horse battery" ;;
    "pawl token add ci-2"*)
      echo '{"job_id": "daily", "job_type": "noop", "schedule": {"cron": "@daily"}}' > jobs.json
      pawl apply jobs.json --yes --token-file ci.token
      pawl apply jobs.json --check --token-file ci.token
      prints reports pawl job get daily ;;
    "pawl user rm ben") pawl logout ;;
  esac
}
