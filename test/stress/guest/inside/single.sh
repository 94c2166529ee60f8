# `docker run`, as in operations/docker.md.
. /share/functions.sh || exit
systemctl start docker
docker --version
is_healthy() { [ "$(docker inspect -f '{{.State.Health.Status}}' "$1")" = healthy ]; }
stops() { docker stop "$1" >/dev/null && [ "$(docker wait "$1")" = 0 ]; }
line=$(manual_line operations/docker KVORUM_HOSTS=localhost)

one=$($line)
check "the manual's line starts a node" within 60 is_ready 127.0.0.1:7401
check 'the command line reaches it from the host' kvorum put greeting hello
check 'status in the container lists one node' prints '^1$' eval 'docker exec $one kvorum status --json | jq ".nodes | length"'

second=${line/:7401:/:7500:}
two=$(${second/kvorum:\/data/two:/data --read-only --tmpfs /tmp --cap-drop ALL --security-opt no-new-privileges})
check 'a second one starts, with a read-only root and no capabilities' within 60 is_ready 127.0.0.1:7500
start_writer 127.0.0.1:7500 two
check 'SIGTERM stops it gracefully' stops "$two"
check 'the first is healthy' within 60 is_healthy "$one"
docker rm --force --volumes "$one" >/dev/null
one=$($line)
within 60 is_ready 127.0.0.1:7401
check 'a recreated container keeps its data' prints hello kvorum get greeting
docker start "$two" >/dev/null
check 'the client of the second has waited for it' stop_writer
check 'all its writes are in the second' client verify 127.0.0.1:7500 two
client fill 127.0.0.1:7401 262144 1
check 'a backup of the second succeeds' kvorum backup save /root/two.backup --endpoints 127.0.0.1:7500
check 'it lacks the data of the first' test "$(stat -c %s /root/two.backup)" -lt 262144
check 'a second container on one volume is refused' prints DIRECTORY_LOCKED timeout 60 docker run --rm --env KVORUM_HOSTS=localhost --env KVORUM_TRUSTED_NETWORK=true --volume two:/data kvorum
docker rm --force "$one" "$two" >/dev/null

line=$(manual_line operations/docker KVORUM_LISTEN=0.0.0.0)
id=$(${line/--env KVORUM_LISTEN=0.0.0.0:7401/})
check 'a node that waits for its address names KVORUM_LISTEN' within 60 eval 'docker logs $id 2>&1 | grep KVORUM_LISTEN'
docker rm --force "$id" >/dev/null
id=$($line)
install -d -o ann /srv/data
hosted=$(docker run --detach --network host --user 1500 --volume /srv/data:/data --env KVORUM_HOSTS=10.0.0.1:7600 --env KVORUM_TRUSTED_NETWORK=true kvorum)
check "the manual's line with the host's address starts a node" within 60 is_ready 10.0.0.1:7401
check "a node in the host's network is healthy, with another port and user" within 90 is_healthy "$hosted"
check 'it binds only its address' eval '! is_ready 127.0.0.1:7600'
