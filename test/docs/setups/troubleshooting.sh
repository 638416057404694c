# A job has failed, and web3 is down.
set_up() {
  three_machines
  pawl job add --id nightly --cron "0 3 1 1 *" --max-attempts 1 -- false
  pawl job trigger nightly
  await prints nightly pawl dead-letter ls
  ssh web3 sudo systemctl stop pawl
  await prints 'web3.*unreachable' pawl cluster status
}
# varies: (?<=^web\d +\w+ +\w+ +)\d.*?(?= +(?:yes|no) )
