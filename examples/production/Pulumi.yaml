name: production
description: A MariaDB Galera cluster with users, one endpoint, metrics and backups
runtime: nodejs
config:
  flavor:
    description: Nova flavor of each member, by name or id
    type: string
    default: m1.small
  network:
    description: Network of the members, by name or id
    type: string
    default: private
  volumeSize:
    description: GiB of each member's data volume
    type: integer
    default: 10
  keepVolumes:
    description: Whether volumes survive their member
    type: boolean
    default: true
  allowedCidrs:
    description: The networks from which clients may reach port 3306
    type: array
    items:
      type: string
    default: []
  prometheusCidrs:
    description: The networks from which Prometheus may reach the exporters
    type: array
    items:
      type: string
    default: []
  deletionProtection:
    description: While true the cluster cannot be destroyed
    type: boolean
    default: true
