set_up() {
  three_machines
  cp pawl-cluster/ca.pem .
}
