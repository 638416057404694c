# varies: (?<=leader )web\d
pids() { for m in web1 web2 web3; do ssh $m systemctl show -P MainPID pawl; done; }
set_up() { three_machines; cp pawl-cluster/ca.pem /tmp/old-ca.pem; pids > /tmp/pids; }

# In the end, only the new CA is trusted, and no node has restarted.
before() {
  case $1 in
    "pawl cluster status"*)
      test "$(grep -c BEGIN pawl-cluster/ca.pem)" = 1
      if cmp pawl-cluster/ca.pem /tmp/old-ca.pem; then false; fi
      for n in 1 2 3; do
        curl -sf --cacert pawl-cluster/ca.pem https://10.0.0.$n:7500/readyz
        for file in /etc/pawl/ca.pem /var/lib/pawl/tls/ca.pem; do ssh web$n cat $file | cmp - pawl-cluster/ca.pem; done
      done
      pids | cmp - /tmp/pids
      prints "Nothing to do" pawl cluster deploy;;
  esac
}
