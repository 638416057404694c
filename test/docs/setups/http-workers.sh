before() {
  case $1 in
    "pawl job add"*) await prints greeter pawl node ls ;;
    "pawl job history"*) await prints completed pawl job history ada ;;
  esac
}
