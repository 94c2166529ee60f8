# Sets up the guest's private network, and runs the script that the host has named. Only the guest has /share.
script=$(cat /share/script) || exit
modprobe -a bridge veth dummy
ip link add lan type bridge
ip link add port0 up master lan type dummy
ip address add 10.0.0.1/24 dev lan
ip link set lan up
# Responds to every query with NXDOMAIN.
dnsmasq --no-resolv --no-hosts --bind-interfaces --listen-address=10.0.0.1 --address=/#/ --pid-file=/run/dns.pid
systemd-notify --ready
cd /root/latest || exit
{
  HOME=/root bash "/share/$script.sh"
  printf '\nEND %s\n' $?
  sleep infinity
} 2>&1 | cat >/dev/ttyS0
