#!/bin/bash
# Makes the package of Java 11, which Debian 12 lacks. Arguments: its version, the folder into which it was unpacked,
# the folder to work in, the package.
set -euo pipefail
version=$1 unpacked=$2 tree=$3 package=$4
home=/usr/lib/jvm/java-11

mkdir -p "$tree"/{DEBIAN,usr/bin} "$tree$home"
cp --recursive --dereference "$unpacked"/lib/jvm/{bin,conf,lib} "$tree$home"
rm -f "$tree$home/lib/src.zip"
ln -s "$home/bin/java" "$tree/usr/bin/java"
cat >"$tree/DEBIAN/control" <<END
Package: openjdk-11-jre-headless
Version: $version
Architecture: $(dpkg --print-architecture)
Maintainer: pulumi-openstack-datastores <none@localhost>
Depends: libstdc++6, zlib1g
Description: conda-forge's build of OpenJDK 11, packaged for tests
END
chmod --recursive u=rwX,go=rX "$tree"
dpkg-deb --root-owner-group -Znone --build "$tree" "$package" >/dev/null
rm -r "$tree" "$unpacked"
