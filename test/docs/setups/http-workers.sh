before() {
  case $1 in
    "pawl job add"*) await prints greeter pawl node ls ;;
  esac
}
