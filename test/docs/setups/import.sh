set_up() {
  one_node
  printf '[Timer]\nOnCalendar=03:00\n[Install]\nWantedBy=timers.target\n' | sudo tee /etc/systemd/system/backup.timer
  printf '[Service]\nType=oneshot\nExecStart=/usr/local/bin/backup\n' | sudo tee /etc/systemd/system/backup.service
  stand_in backup 'echo done'
  sudo systemctl daemon-reload
  sudo systemctl enable --now backup.timer
}
