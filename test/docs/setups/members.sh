# varies: (?<=leader )web\d
set_up() { three_machines; ssh web2 systemctl show -P MainPID pawl > /tmp/pid; }

member() { pawl cluster status --json | jq -e ".members[] | select(.id == \"$1\") | .healthy and $2"; }

before() {
  case $1 in
    "pawl cluster transfer"*) member web4 '.role == "voter"';;
    *--move*) ssh web3 'ip address del 10.0.0.3/24 dev eth0 && ip address add 10.0.0.13/24 dev eth0';;
    "pawl cluster status"*)
      for m in web2 web3 web4; do ssh $m cat /etc/pawl/pawl.toml | cmp - pawl-cluster/$m/pawl.toml; done
      ssh web2 systemctl show -P MainPID pawl | cmp - /tmp/pid
      await member web3 '(.api | contains("10.0.0.13"))'; pawl health --server 10.0.0.13:7500;;
  esac
}
