# The new executable is a copy of the old one.
set_up() { three_machines; cp /usr/local/bin/pawl .; }

# The page has the reader repeat the commands for web1 on the other two machines.
before() {
  case $1 in
    *web1*) echo "$1" >> /tmp/steps;;
    "sudo install"*) for machine in web2 web3; do sed s/web1/$machine/g /tmp/steps > /tmp/repeated; bash -e /tmp/repeated; done;;
  esac
}
