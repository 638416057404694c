# The table of jobs needs up to 103 columns, depending on the date and on summer time.
# stty columns 104

set_up() {
  cat > .crontab <<END
MAILTO=anna@example.com
0 3 * * * $HOME/bin/backup.sh
0 8 * * 1 df -h /
@reboot $HOME/bin/tunnel.sh
END
}
