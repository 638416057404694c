set_up() {
  three_machines
  cp pawl-cluster/admin.token /tmp/old.token
  # Edits by hand, which must survive the new admin token.
  printf '[login]\nissuer = "https://127.0.0.1:9"\nclient_id = "pawl"\ndashboard_url = "https://10.0.0.1:7500"\n' |
    ssh web1 sudo tee -a /etc/pawl/pawl.toml
  echo PAWL_LOGIN_CLIENT_SECRET=kept | ssh web1 sudo tee -a /etc/pawl/environment
}

# In the end, every node must accept the new admin token.
before() {
  case $1 in
    "pawl whoami"*)
      prints client_id ssh web1 sudo cat /etc/pawl/pawl.toml
      prints SECRET=kept ssh web1 sudo cat /etc/pawl/environment
      for at in 1 2 3; do prints 'token is unknown' pawl whoami --server 10.0.0.$at:7500 --token-file /tmp/old.token; done
      for at in 1 2 3; do await prints "via the admin token" pawl whoami --server 10.0.0.$at:7500; done ;;
  esac
}
