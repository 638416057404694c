set_up() { three_machines; }

# The page has the reader deploy. Nobody logs in, so the provider is never asked.
before() {
  case $1 in
    "pawl access map"*)
      scp -qr pawl-cluster/web2 web2: && ssh web2 'web2/pawl install --from web2'
      prints "^PAWL_LOGIN_CLIENT_SECRET=SECRET$" ssh web2 'tr "\0" "\n" < /proc/$(systemctl show -P MainPID pawl)/environ';;
  esac
}
