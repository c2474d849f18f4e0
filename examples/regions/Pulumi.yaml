name: regions
description: A MariaDB Galera cluster with members in several regions
runtime: nodejs
config:
  members:
    description: Number of members, which are assigned to the regions in turn
    type: integer
    default: 3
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
  deletionProtection:
    description: While true the cluster cannot be destroyed
    type: boolean
    default: true
