#!/bin/bash
# Creates the gateways of the initial networks in the devcloud's network namespace. Each gateway is a veth attached
# to the bridge, not an address on the bridge, so that security groups also apply to traffic from the host.
set -euo pipefail
while read -r network bridge address; do
  [ ! -d "/sys/class/net/$network" ] || continue
  [ -d "/sys/class/net/$bridge" ] || ip link add "$bridge" type bridge forward_delay 0
  ip link add "$network" type veth peer name "$network-port"
  ip link set "$network-port" master "$bridge"
  ip address add "$address" dev "$network"
  for link in "$bridge" "$network-port" "$network"; do ip link set "$link" up; done
done </var/lib/devcloud/gateways
# Otherwise a bridge would also answer ARP for its gateway, with a MAC address that changes as guests come and go.
echo 1 >/proc/sys/net/ipv4/conf/all/arp_ignore
echo 1 >/proc/sys/net/ipv4/ip_forward
mkdir -p /run/names
