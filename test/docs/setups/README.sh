set_up() { echo "0 3 * * * $HOME/bin/backup.sh" > .crontab; }
