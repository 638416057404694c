# varies: (?<=leader )web\d
set_up() { three_machines; }

signed_by() { for n in 1 2 3; do curl -sf --cacert $1 https://10.0.0.$n:7500/readyz || return; done; }

# Nothing but the log shows that a node has loaded a second CA.
has_loaded() { test "$(ssh $1 journalctl -u pawl | grep -c 'loaded new certificates')" -ge $2; }

before() {
  case $1 in
    *"install --from"*) echo "$1" > /tmp/install;;
    "cp new/web1/ca.pem"*) for m in web1 web2 web3; do await has_loaded $m 1; done;;
    *'node*.pem'*) for m in web1 web2 web3; do await has_loaded $m 2; done;;
    *"scp -q new/ca.pem"*) await signed_by new/ca.pem;;
    # The page ends by asking for one more renewal.
    "pawl cluster status"*) pawl cluster init --renew; bash /tmp/install; ssh web3 cat /etc/pawl/ca.pem | cmp - new/ca.pem;;
  esac
}
