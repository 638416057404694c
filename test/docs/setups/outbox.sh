# The reader has the Python package, a token, and the page's table and rows in SQLite.
set_up() {
  stand_in python3 'PYTHONPATH=~/pawl/clients/python/src exec /usr/bin/python3 "$@"'
  sed s/BIGSERIAL/INTEGER/ table.sql rows.sql | python3 -c 'import sqlite3, sys; sqlite3.connect("shop.db").executescript(sys.stdin.read())'
  one_node
  pawl token add shop --grant submitter@shop --out shop.token
}
