# shellcheck shell=bash disable=SC2154 # logs is trial.sh's
# For trial.sh where systemd cannot run: starts and stops the units' command lines, with their user, directory and environment.
units=/usr/lib/systemd/system
pids=()

# setting <unit> <name>
setting() { sed -n "s/%i/${1#*@}/g; s/^$2=//p" "$units/${1/@*/@}.service"; }

# run_line <unit> <name>
run_line() {
  local line file
  line=$(setting "$1" "$2") file=$(setting "$1" EnvironmentFile)
  [ -n "$line" ] || return 0
  cd "$(setting "$1" WorkingDirectory)" || return
  # shellcheck disable=SC2046,SC2086,SC2016 # both have words
  exec setpriv --reuid="$(setting "$1" User)" --regid="$(setting "$1" Group)" --init-groups --no-new-privs --bounding-set=-all \
    env -i PATH=/usr/bin:/bin $(setting "$1" Environment) sh -ac '. "$0" && exec "$@"' "${file#-}" $line
}
start() {
  for unit in op-geth@901 op-geth@902 op-node; do
    (run_line $unit ExecStartPre) >>"$logs/$unit" 2>&1
    (run_line $unit ExecStart) >>"$logs/$unit" 2>&1 &
    pids=($! "${pids[@]}")
  done
}
stop() {
  for pid in "${pids[@]}"; do
    kill "$pid"
    wait "$pid"
  done
  pids=()
}
