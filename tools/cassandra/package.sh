#!/bin/bash
# Makes the package `cassandra`. Arguments: its version, that of its Java, the folder with the jars, the folder to work
# in, the package.
set -euo pipefail
version=$1 java=$2 jars=$3 tree=$4 package=$5
here=$(dirname "$0")
share=$tree/usr/share/cassandra

mkdir -p "$tree/DEBIAN" "$tree"/var/{lib,log}/cassandra
cp --recursive "$here/files/." "$tree"
cp "$here"/debian/* "$tree/DEBIAN"
# Apache's settings change from release to release, so that dpkg asks at an upgrade whose are to stay: here too.
sed -i "s/@VERSION@/$version/" "$tree/DEBIAN/control" "$tree/etc/cassandra/cassandra.yaml"
sed -i "s/@JAVA@/$java/g" "$tree/DEBIAN/control" "$tree/usr/sbin/cassandra" "$share/cassandra.in.sh"
(cd "$tree" && find etc -type f -printf '/%p\n' | sort >DEBIAN/conffiles)

cp --recursive "$jars" "$share/lib"
rm -f "$share"/lib/*-{osx,windows}-*.jar
mv "$share/lib/cassandra-all-$version.jar" "$share/apache-cassandra-$version.jar"
ln -s "apache-cassandra-$version.jar" "$share/apache-cassandra.jar"

# Whatever the umask is here, the user `cassandra` reads all of it. Jars are compressed already.
chmod --recursive u=rwX,go=rX "$tree"
mkdir -p "$(dirname "$package")"
dpkg-deb --root-owner-group -Znone --build "$tree" "$package" >/dev/null
rm -r "$tree"
