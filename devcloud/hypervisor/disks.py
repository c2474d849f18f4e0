"""Manages a guest's disks: file-backed loop devices, and the names that udev would give them in a virtual machine."""
import os
import subprocess


# The udev name, by bus, of a disk whose serial number is its volume ID. virtio truncates serials to 20 characters.
NAMES = {
    'virtio': lambda volume: f'virtio-{volume[:20]}',
    'scsi': lambda volume: f'scsi-0QEMU_QEMU_HARDDISK_{volume}',
}
# The number of bytes at the start of a disk within which xfs, ext4 and btrfs store their UUID.
SUPERBLOCKS = 68 * 1024


class Disk:
    """A file-backed loop device. It exists as long as this object or a mount in the guest keeps it open."""

    def __init__(self, device, volume, file):
        self.device, self.volume, self.file = device, volume, file
        self.node = run('losetup', '--find', '--show', file)
        self.open = os.open(self.node, os.O_RDONLY)
        # Detaching an open device is deferred until its last close, so it is cleaned up however this process exits.
        run('losetup', '--detach', self.node)
        self.probed, self.uuid = None, None

    @property
    def number(self):
        return os.fstat(self.open).st_rdev

    def extend(self):
        run('losetup', '--set-capacity', self.node)

    def part(self, copy):
        """Preserves the file's current contents by replacing it with a copy. Later writes go to the unlinked
        original.
        """
        self.copy(copy)
        os.replace(copy, self.file)

    def copy(self, file):
        copy(self.file, file)

    def close(self):
        os.close(self.open)

    def file_system(self):
        """Returns the file system's UUID. Probes again only if the superblock area changes, because databases write
        constantly.
        """
        head = os.pread(self.open, SUPERBLOCKS, 0)
        if head != self.probed:
            self.probed = head
            self.uuid = subprocess.run(
                ['blkid', '--probe', '--match-tag', 'UUID', '--output', 'value', self.node],
                capture_output=True, text=True).stdout.strip() or None
        return self.uuid


class Disks:
    """The disks of one guest, by device name. `links` is the folder that the guest sees as /dev/disk."""

    def __init__(self, links, bus):
        self.links = links
        self.name = NAMES[bus]
        self.disks = {}

    def __iter__(self):
        return iter(list(self.disks.values()))

    def attach(self, device, volume, file):
        self.disks[device] = Disk(device, volume, file)
        self.refresh()
        return self.disks[device]

    def detach(self, device):
        self.disks.pop(device).close()
        self.refresh()

    def refresh(self):
        """Updates the links to match the current disks and their file systems."""
        self._link('by-id', {self.name(disk.volume): disk for disk in self})
        self._link('by-uuid', {disk.file_system(): disk for disk in self if disk.file_system()})

    def _link(self, kind, wanted):
        folder = f'{self.links}/{kind}'
        os.makedirs(folder, exist_ok=True)
        for name in set(os.listdir(folder)) | set(wanted):
            link = f'{folder}/{name}'
            target = f'../../{wanted[name].device}' if name in wanted else None
            if target == (os.readlink(link) if os.path.islink(link) else None):
                continue
            if os.path.islink(link):
                os.unlink(link)
            if target:
                os.symlink(target, link)


def copy(file, to):
    run('cp', '--sparse=always', '--reflink=auto', file, to)


def run(*command):
    done = subprocess.run(command, capture_output=True, text=True)
    if done.returncode:
        raise OSError(f'{" ".join(command)}: {" ".join(done.stderr.split())}')
    return done.stdout.strip()
