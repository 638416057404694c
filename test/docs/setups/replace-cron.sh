set_up() {
  cat > .crontab <<END
MAILTO=anna@example.com
0 3 * * * $HOME/bin/backup.sh
0 8 * * 1 df -h /
@reboot $HOME/bin/tunnel.sh
END
}
