# The Compose file, as in operations/docker.md. The power fails while a client writes.
. /share/functions.sh || exit
systemctl --quiet enable --now docker
docker compose version
leader() { for n in 1 2 3; do status_of "740$n" '.role == "leader"' && echo "node$n" && return; done; }

check "the manual's line starts all containers" sh -ec "$(manual_line operations/docker 'compose --file')"
check 'the shop responds through the gateway' shop_serves
check 'no node is published' eval '! is_ready 127.0.0.1:7401'
check "the override file serves the host's command line" sh -ec "$(manual_block operations/docker compose.ports.yaml)"
export COMPOSE_FILE=$published

start_writer $nodes faults
check 'the leader is killed' kill -KILL "$(docker inspect -f '{{.State.Pid}}' "kvorum-$(leader)-1")"
check 'the restart policy brings it back' within 90 all_ready
name=$(leader)
check 'the leader is disconnected' docker network disconnect kvorum_default "kvorum-$name-1"
check 'another node leads' within 60 leader
check 'the shop responds meanwhile' within 60 shop_serves
docker network connect --alias "$name" kvorum_default "kvorum-$name-1"
check 'the node rejoins' within 90 all_ready
check 'a volume is lost' eval 'docker compose rm --stop --force node2 && docker volume rm kvorum_node2'
docker compose up --detach node2
check 'its node rejoins' within 90 all_ready
check 'no write has failed' stop_writer
check 'no write is lost' client verify $nodes faults

check 'the store takes more than a small host allows' client fill $nodes 262144 72
# Docker does not sync all of its own files.
sync
check 'a client writes' start_writer $nodes power
sleep 3
