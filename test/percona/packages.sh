#!/bin/bash
# Makes the packages of one release. Arguments: its series, its version in apt, its own version, the folder for them.
set -euo pipefail
series=$1 version=$2 full=$3 pool=$4
here=$(dirname "$0")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
release=${full#*-}

build() { # package
  local tree=$work/$1
  mkdir -p "$tree/DEBIAN"
  {
    sed -n "/^Package: $1\$/,/^\$/p" "$here/debian/control" | sed "/^\$/d; s/@VERSION@/$version/g"
    printf 'Version: %s\nSection: database\nPriority: optional\n' "$version"
    printf 'Maintainer: pulumi-openstack-datastores <none@localhost>\n'
    printf 'Description: stand-in for Percona XtraDB Cluster, for tests\n MariaDB and Galera as if they were PXC.\n'
  } >"$tree/DEBIAN/control"
  if [ -d "$tree/etc" ]; then (cd "$tree" && find etc -type f -printf '/%p\n' | sort >DEBIAN/conffiles); fi
  chmod --recursive u=rwX,go=rX "$tree"
  dpkg-deb --root-owner-group -Zgzip -z1 --build "$tree" "$pool/$1_${version#*:}_amd64.deb" >/dev/null
}

link() { # package, folder, program, names
  local tree=$work/$1 folder=$2 program=$3
  shift 3
  mkdir -p "$tree/$folder"
  for name; do ln -s "/usr/lib/percona-stand-in/$program" "$tree/$folder/$name"; done
}

mkdir -p "$pool" "$work"/percona-xtradb-cluster-common/usr/lib/percona-stand-in
comment="Percona XtraDB Cluster (GPL), Release rel${release%.*}, Revision stand-in, WSREP version 26.1.4.3"
printf '{"series": "%s", "version": "%s", "comment": "%s"}\n' "$series" "$full" "$comment" \
  >"$work/percona-xtradb-cluster-common/usr/lib/percona-stand-in/release.json"

link percona-xtradb-cluster-client usr/bin client mysql mysqladmin mysqldump mysqlcheck mysqlimport mysqlshow mysqlslap

server=$work/percona-xtradb-cluster-server
cp --recursive "$here/packages/server" "$server"
cp --recursive "$here/debian/server" "$server/DEBIAN"
link percona-xtradb-cluster-server usr/sbin server mysqld
link percona-xtradb-cluster-server usr/bin client mysqlbinlog
link percona-xtradb-cluster-server usr/bin mariadb/bin/my_print_defaults my_print_defaults
link percona-xtradb-cluster-server usr/lib/galera4 mariadb/lib/libgalera_smm.so libgalera_smm.so
link percona-xtradb-cluster-server "usr/bin/pxc_extra/pxb-$series/bin" xtrabackup xtrabackup
link percona-xtradb-cluster-server "usr/bin/pxc_extra/pxb-$series/bin" mariadb/bin/mbstream xbstream

for name in percona-xtradb-cluster{,-common,-client,-server}; do build "$name"; done
