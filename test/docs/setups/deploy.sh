# varies: ^web\d(?=  )
set_up() { three_machines; pawl cluster init --set worker.slots=50; }

before() {
  case $1 in
    "scp "*) pawl cluster init --set worker.slots=60;;
  esac
}
