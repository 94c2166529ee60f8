# start/deploy.md, with one host. The power fails as soon as install.sh has succeeded.
. /share/functions.sh || exit
node_pid() { pgrep -u kvorum -f 'kvorum\S* node '; }
install=$(manual_line start/deploy 'sudo sh kvorum-site/install.sh')
init=$(manual_line start/deploy '--hosts 10.0.0.1')
echo '10.0.0.1 expenses.example.org' >>/etc/hosts

check 'init succeeds' as_ann "${init/,10.0.0.2,10.0.0.3/} >/dev/null 2>&1"
check 'install.sh succeeds' as_ann "$install"
check 'the node is ready' within 120 site_ready
check 'the administrator logs in' within 60 as_ann "$(manual_line start/deploy 'kvorum login')"
check 'the route is applied' as_ann "$(manual_line start/deploy 'gateway apply')"
check 'the application serves through port 443' within 60 site_serves
check 'it runs in its directory' test "$(readlink "/proc/$(pgrep -u kvorum -f '^node /srv')/cwd")" = /srv/expenses

# A certificate that only root can read, as certbot leaves it.
install -D -m 600 /var/lib/kvorum/certificates/server.pem /etc/letsencrypt/site.pem
as_ann "sed -i.good 's|^gateway:|&\n  tls-cert: /etc/letsencrypt/site.pem\n  tls-key: /etc/letsencrypt/site.pem|' kvorum-site/kvorum.yaml"
check 'install.sh refuses a file that the unit cannot read' prints EACCES as_ann "$install"
as_ann 'mv kvorum-site/kvorum.yaml.good kvorum-site/kvorum.yaml'
check 'it keeps the installed file' cmp /home/ann/kvorum-site/kvorum.yaml /etc/kvorum/kvorum.yaml

check 'the unit stops' systemctl stop kvorum
check 'recover succeeds' as_ann "$(manual_line operations/production-site 'kvorum recover')"
setpriv --reuid kvorum --regid kvorum --clear-groups kvorum node --dir /var/lib/kvorum/node --listen 127.0.0.1:7500 2>/dev/null &
by_hand=$!
check 'a node that was started by hand holds the directory' within 60 responds https://127.0.0.1:7500/ready
systemctl start kvorum
check "the unit's node stays down" within 90 eval 'journalctl -u kvorum -o cat | grep "will not be restarted"'
kill $by_hand && wait $by_hand
systemctl reload kvorum
check 'a reload starts it' within 90 site_ready

before=$(node_pid)
as_ann "sed -i 's/response-timeout: 60s/response-timeout: 50s/' kvorum-site/kvorum.yaml; $install"
check 'a change restarts the gateway' within 60 pgrep -f response-timeout=50s
check 'the node keeps running' test "$(node_pid)" = "$before"

as_ann "sed -i 's/response-timeout: 50s/response-timeout: 40s/' kvorum-site/kvorum.yaml"
sync
check 'install.sh succeeds again' as_ann "$install"
