set_up() { one_node; pawl job add --id backup --cron @daily -- true; }
