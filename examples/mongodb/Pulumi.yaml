name: mongodb
description: A sharded MongoDB cluster
runtime: nodejs
config:
  privateKey:
    description: The SSH key that the servers shall accept, whole
    type: string
    secret: true
  user:
    description: "Who logs in to the servers with that key, and may sudo: debian on Debian's images, ubuntu on Ubuntu's"
    type: string
    default: debian
  shards:
    description: Number of shards, each of three members
    type: integer
    default: 1
  routers:
    description: Number of servers that clients connect to
    type: integer
    default: 2
  flavor:
    description: Nova flavor of each member, by name
    type: string
    default: m1.medium
  image:
    description: Glance image of each member, by name; a Debian 12 cloud image
    type: string
    default: debian-12
  network:
    description: Network of the members, by name or id
    type: string
    default: private
  volumeSize:
    description: GiB of the data volume of each member of a shard
    type: integer
    default: 10
  keepVolumes:
    description: Whether volumes survive their member
    type: boolean
    default: true
  allowedCidrs:
    description: Who may reach port 27017, beside the members
    type: array
    items:
      type: string
    default: []
  deletionProtection:
    description: While true the cluster cannot be destroyed
    type: boolean
    default: true
