# varies: (?<=leader )web\d
set_up() { three_machines; }

member() { pawl cluster status --json | jq -e ".members[] | select(.id == \"$1\") | .healthy and $2"; }

before() {
  case $1 in
    "pawl cluster transfer"*) await member web4 '.role == "voter"';;
    *--move*) ssh web3 'ip address del 10.0.0.3/24 dev eth0 && ip address add 10.0.0.13/24 dev eth0';;
    "pawl cluster status"*) await member web3 '(.api | contains("10.0.0.13"))'; pawl health --server 10.0.0.13:7500;;
  esac
}
