set_up() { three_machines; }
