# Functions for the scenarios. Times are those of the guest's clock.
export COMPOSE_PROGRESS=quiet npm_config_prefix=/usr/local npm_config_offline=true npm_config_update_notifier=false
nodes=127.0.0.1:7401,127.0.0.1:7402,127.0.0.1:7403
published=cluster/deploy/compose.yaml:cluster/deploy/compose.ports.yaml

# check NAME COMMAND...
check() { if "${@:2}"; then echo "RIGHT: $1"; else echo "WRONG: $1"; fi; }

# within SECONDS COMMAND...
within() {
  local end=$((SECONDS + $1))
  until "${@:2}"; do
    ((SECONDS < end)) || return 1
    sleep 1
  done
}

# Print the manual's first line, or block of commands, with this text; or else a command that fails: manual_line PAGE TEXT
manual_line() { grep -m 1 -F -- "$2" "/share/docs/$1.md" || echo false; }
manual_block() {
  awk -v RS='```' -v text="$2" 'sub(/^sh\n/, "") && index($0, text) { print; found = 1; exit } END { if (!found) print "false" }' "/share/docs/$1.md"
}

# prints PATTERN COMMAND...
prints() { local text; text=$("${@:2}" 2>&1); echo "$text"; grep -qE -- "$1" <<<"$text"; }
as_ann() { setpriv --reuid ann --regid ann --clear-groups --reset-env sh -ec "cd; $1"; }

client() { node /share/client.mjs "$@"; }
start_writer() {
  node /share/client.mjs write "$@" &
  writer=$!
  within 60 test -s "/share/$2.acknowledged"
}
stop_writer() { kill "$writer" && wait "$writer"; }

responds() { curl -skf -m 3 -o /dev/null "$@"; }
is_ready() { responds "http://$1/ready"; }
status_of() { curl -s -m 5 "http://127.0.0.1:$1/status" | jq -e "$2" >/dev/null; }
shop_serves() { responds http://127.0.0.1:8080/v1/products; }
nodes_ready() { is_ready 127.0.0.1:7401 && is_ready 127.0.0.1:7402 && is_ready 127.0.0.1:7403; }
all_ready() { nodes_ready && shop_serves; }
site_ready() { responds https://10.0.0.1:7401/ready; }
site_serves() { as_ann "$(manual_line start/deploy 'curl --cacert') -sf -m 20 -o /dev/null"; }
no_oom_kill() { grep -qx 'oom_kill 0' /proc/vmstat; }
