# varies: \d+ KiB|(?<=leader )web\d
set_up() {
  pawl cluster init web1=10.0.0.1 web2=10.0.0.2 web3=10.0.0.3 --shell --set backup.allow_addresses=10.0.0.100/32
  pawl cluster deploy
  pawl job add --id nightly --at 2040-01-01T03:00:00Z -- /usr/local/bin/nightly-backup
  echo correct-horse | pawl secret set db
  printf 'AWS_%s\n' ACCESS_KEY_ID=pawl-backups SECRET_ACCESS_KEY=your-secret-key REGION=us-east-1 ENDPOINT_URL=https://s3.example.com > s3.env
}

# A real S3 server on the reader's computer, which only the test's machines can reach.
start_s3() {
  sed -i s,https://s3.example.com,http://10.0.0.100:8333, s3.env
  . ./s3.env
  mkdir /tmp/s3
  jq -n --arg accessKey $AWS_ACCESS_KEY_ID --arg secretKey $AWS_SECRET_ACCESS_KEY \
    '{identities: [{name: "pawl", credentials: [{$accessKey, $secretKey}], actions: ["Read:ops", "Write:ops", "List:ops"]}]}' > /tmp/s3.json
  setsid -f weed server -dir=/tmp/s3 -ip=127.0.0.1 -ip.bind=127.0.0.1 -master.telemetry=false -master.volumeSizeLimitMB=16 -volume.max=30 \
    -s3 -s3.ip.bind=10.0.0.100 -s3.config=/tmp/s3.json > /tmp/s3.log 2>&1
  await curl -fsS -F file=@/tmp/setup 127.0.0.1:8888/buckets/ops/
  await pawl backup ls s3://ops --s3-env s3.env
}

lose_all_machines() {
  pawl job add --id newer --at 2040-01-01T03:00:00Z -- true
  pawl backup schedule --now
  for machine in web1 web2 web3; do ssh $machine 'pawl uninstall --purge --yes && rm -f /usr/local/bin/pawl && test ! -e /var/lib/pawl'; done
}

everything_is_back() {
  pawl job get nightly
  pawl job get newer
  echo '{"job_id": "reader", "job_type": "shell", "schedule_time": "2040-01-01T00:00:00Z",
    "payload": {"command": "test $DB = correct-horse && echo same", "env": {"DB": {"$secret": "db"}}}}' | jq -c . | pawl job add --file -
  pawl job trigger reader
  await prints '^same' pawl job logs reader
  pawl backup schedule --now
  pawl backup ls --s3-env s3.env --json > /tmp/backups
  jq -e --arg id "$(pawl cluster status --json | jq -r .cluster_id)" \
    '.[0].cluster_id == $id and (map(select(.cluster_id != $id)) | length >= 2)' /tmp/backups
}

before() {
  case $1 in
    "pawl backup schedule --every"*) start_s3;;
    "pawl cluster deploy --only"*) lose_all_machines;;
    "pawl cluster status"*) everything_is_back;;
  esac
}
