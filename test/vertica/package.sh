#!/bin/bash
# Makes the package of one release. Arguments: the release, the file for it.
set -euo pipefail
release=$1 file=$2
here=$(dirname "$0")
tree=$(mktemp -d)
trap 'rm -rf "$tree"' EXIT
root=$tree/opt/vertica

mkdir -p "$tree/DEBIAN" "$root"/{bin,sbin,oss,log,config/share,config/licensing}
sed "s/@VERSION@/$release/" "$here/debian/control" >"$tree/DEBIAN/control"
install "$here"/debian/{preinst,postinst,prerm} "$tree/DEBIAN"
tar --create --directory "$here" --exclude __pycache__ stand_in | tar --extract --directory "$root/oss"
cp "$here/rules.toml" "$root/oss/stand_in"
echo "$release" >"$root/oss/stand_in/release"
cp "$here/licences/community.key" "$root/config/licensing/vertica_community_edition.license.key"
for command in bin/{vertica,vsql,admintools,adminTools,vbr} sbin/{install_vertica,update_vertica,verticad} oss/agent; do
  install "$here/debian/command" "$root/$command"
done
chmod --recursive u=rwX,go=rX "$tree"
dpkg-deb --root-owner-group -Zgzip -z1 --build "$tree" "$file" >/dev/null
