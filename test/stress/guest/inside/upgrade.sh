# Upgrades the Compose cluster of the last release under writes, as in operations/docker.md.
. /share/functions.sh || exit
systemctl start docker
release=$(jq .version /usr/local/lib/node_modules/kvorum/package.json)

KVORUM_IMAGE=kvorum:previous COMPOSE_FILE=/root/previous/$published docker compose up --detach
check 'the last release runs' within 180 all_ready
check 'it is not this one' status_of 7401 ".version != $release"
check 'a client writes' start_writer $nodes upgrade
export COMPOSE_FILE=$published
check "the manual's steps succeed" timeout 600 sh -ec "$(manual_block operations/docker 'for node in')"
for port in 7401 7402 7403; do check "the node at $port runs this release" status_of $port ".version == $release"; done
check 'three full copies fit the host' within 60 status_of 7401 '.counts.stateBytesMax < 512 * 1024 * 1024'
check 'the shop responds' within 60 shop_serves
check 'no write has failed' stop_writer
check 'no write is lost' client verify $nodes upgrade
check 'status succeeds' kvorum status
