# varies: (?<=leader )web\d
set_up() {
  for machine in web1 web2 web3; do ssh $machine 'cat > /usr/local/bin/pawl && chmod 755 /usr/local/bin/pawl' < /usr/local/bin/pawl; done
}
