# The host returns with 1.4 GiB, so that the store is above its new limit.
. /share/functions.sh || exit
grep MemTotal /proc/meminfo
check 'the nodes return after a power cut' within 180 nodes_ready
check 'the limit falls to the minimum' within 60 status_of 7401 '.counts.stateBytesMax == 64 * 1024 * 1024'
check 'no acknowledged write is lost' client verify $nodes power
check 'the store refuses a write' prints NO_SPACE kvorum put greeting hello
check 'it deletes' kvorum del --prefix fill/ --yes --timeout 1m
check 'it takes writes again' within 60 kvorum put greeting hello
# The shop cannot register while the store is above its reserve.
check 'all containers return' within 180 all_ready
check 'it fills up until NO_SPACE' client fill $nodes 262144
grep MemAvailable /proc/meminfo
check 'no process was killed' no_oom_kill
