# varies: (?<=--code |/login#)\w+
set_up() { three_machines; cp pawl-cluster/admin.token /tmp/old.token; }

# Ben types the commands from `pawl whoami` until he leaves. In the end, every node must refuse the old admin token.
before() {
  case $1 in
    "pawl whoami") pawl login --code "$(pawl user code ben --json | jq -r .code)" <<< "correct horse battery" ;;
    "pawl user rm ben") pawl logout ;;
    "pawl whoami --token-file"*)
      for at in 1 2 3; do prints 401 curl -so /dev/null -w '%{http_code}' --cacert pawl-cluster/ca.pem \
        -H "Authorization: Bearer $(cat /tmp/old.token)" https://10.0.0.$at:7500/api/v1/auth/me; done ;;
  esac
}
