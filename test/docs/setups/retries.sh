set_up() {
  stand_in rsync 'exit 24'
  stand_in copy-row 'if [ "$1 $PAWL_ATTEMPT" = "2 1" ]; then echo "connection lost"; exit 1; fi; echo "copied row $1"'
  sudo install copy.sh /usr/local/bin/
  one_node
}
