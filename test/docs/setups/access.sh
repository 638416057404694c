# varies: (?<=--code |/login#)\w+
set_up() { three_machines; }

# Ben types the commands from adding a token until leaving.
before() {
  case $1 in
    "pawl token add ci "*)
      pawl login --code "$(pawl user code ben --json | jq -r .code)" <<< "correct horse battery"
      pawl user add dora --grant viewer@reports ;;
    "pawl user rm ben")
      echo '{"job_id": "daily", "job_type": "noop", "schedule": {"cron": "@daily"}}' > jobs.json
      pawl apply jobs.json --yes --token-file ci.token
      pawl apply jobs.json --check --token-file ci.token
      prints reports pawl job get daily
      pawl token rm ci
      pawl logout ;;
  esac
}
