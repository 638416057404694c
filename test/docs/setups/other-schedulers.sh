# cron_job NAME FIELD: a CronJob whose container also has this field.
cron_job() {
  cat <<END
- apiVersion: batch/v1
  kind: CronJob
  metadata: {name: $1, namespace: shop}
  spec:
    schedule: "0 3 * * *"
    timeZone: Europe/Berlin
    jobTemplate: {spec: {template: {spec: {containers: [{name: $1, image: "ghcr.io/acme/$1:3", $2}]}}}}
END
}

cron_jobs() {
  printf 'apiVersion: v1\nkind: List\nitems:\n'
  cron_job report 'args: [--all]'
}

# A stand-in for Docker that reports its version and has no containers.
engine() {
  cat > /tmp/engine.py <<'END'
import http.server, socketserver

class Engine(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.send_header("api-version", "1.51")
        self.end_headers()
        self.wfile.write(b"[]" if "/containers/json" in self.path else b'{"ApiVersion": "1.51", "MinAPIVersion": "1.24"}')

    def log_message(self, *_): pass

socketserver.ThreadingUnixStreamServer("/tmp/engine.sock", Engine).serve_forever()
END
  setsid -f python3 /tmp/engine.py > /tmp/engine.log 2>&1
  await test -S /tmp/engine.sock
}

# `curl` stands in for a Dkron server with one job.
dkron() {
  echo '[{"name": "report", "schedule": "0 0 4 * * *", "executor": "shell", "executor_config": {"command": "date"}}]' > /tmp/jobs.json
  stand_in curl 'if [[ $* == *toggle ]]; then jq ".[0] | .disabled = true" /tmp/jobs.json; else cat /tmp/jobs.json; fi'
}

set_up() {
  engine
  dkron
  one_node --worker-tags dkron --container-enabled true --container-socket /tmp/engine.sock
  { cron_jobs; cron_job sync 'args: [--all]}, {name: proxy, image: envoy'; } > /tmp/in-kubernetes.yaml
  stand_in kubectl 'case $1 in
    get) cat /tmp/in-kubernetes.yaml;;
    patch) sed -n "s,.*metadata: {name: \([a-z]*\).*,cronjob.batch/\1 patched,p" "$3";;
  esac'
}

# The reader deletes the refused CronJob from the file.
before() {
  if [[ $1 == "kubectl patch"* ]]; then cron_jobs > cronjobs.yaml; fi
}
