"""Prepares Swift to keep one copy of each object, in one folder."""
import os

from swift.common.ring import RingBuilder

FOLDER = '/var/lib/devcloud/swift'

os.makedirs(FOLDER + '/devices/one', exist_ok=True)
# Swift reads this file from /etc/swift, whatever `swift_dir` is.
with open('/etc/swift/swift.conf', 'w') as file:
    file.write('[swift-hash]\nswift_hash_path_suffix = devcloud\n[storage-policy:0]\nname = one\ndefault = yes\n')
for port, kind in enumerate(('object', 'container', 'account'), start=6200):
    builder = RingBuilder(part_power=4, replicas=1, min_part_hours=1)
    builder.add_dev({'region': 1, 'zone': 1, 'ip': '127.0.0.1', 'port': port, 'device': 'one', 'weight': 1,
                     'replication_ip': '127.0.0.1', 'replication_port': port})
    builder.rebalance()
    builder.get_ring().save(f'{FOLDER}/{kind}.ring.gz')
