# A store under a container's memory limit refuses writes before the OOM killer comes.
. /share/functions.sh || exit
systemctl start docker
for case in '256m 262144' '256m 16' '768m 100'; do
  read -r memory bytes <<<"$case"
  id=$(docker run --detach --memory "$memory" --env KVORUM_HOSTS=localhost --env KVORUM_TRUSTED_NETWORK=true --publish 127.0.0.1:7401:7401 kvorum)
  within 60 status_of 7401 '.counts.stateLimitMember > 0'
  check "--memory $memory refuses values of $bytes bytes" client fill 127.0.0.1:7401 "$bytes"
  grep -E 'VmHWM|RssAnon' "/proc/$(docker inspect -f '{{.State.Pid}}' "$id")/status"
  docker restart --time 60 "$id" >/dev/null
  check 'the full store starts again' within 120 is_ready 127.0.0.1:7401
  check 'no process was killed' no_oom_kill
  docker rm --force --volumes "$id" >/dev/null
done
