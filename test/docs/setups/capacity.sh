set_up() { one_node --storage-job-capacity 50000000; }
