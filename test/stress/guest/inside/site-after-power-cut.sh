# What install.sh has reported as installed survives a power cut.
. /share/functions.sh || exit
for file in kvorum.yaml ca.pem ca-key.pem; do check "$file is intact" cmp "/home/ann/kvorum-site/$file" "/etc/kvorum/$file"; done
check 'the unit starts' within 30 systemctl --quiet is-active kvorum
check 'the application serves' within 120 site_serves
