"""Shuts down or flushes the file systems that a guest has mounted from a disk."""
import fcntl
import os
import re
import struct
import subprocess

SHUT_DOWN_FILE_SYSTEM = 0x8004587D  # FS_IOC_SHUTDOWN: xfs and ext4 then fail every operation
WITHOUT_FLUSH = struct.pack('I', 2)
FREEZE, THAW = 0xC0045877, 0xC0045878  # FIFREEZE, FITHAW


def shut_down(process, number):
    """Stops all writes, including buffered ones, on the file systems that `process` has mounted from block device
    `number`.
    """
    for point in mount_points(process, number):
        _tell(process, point, (SHUT_DOWN_FILE_SYSTEM, WITHOUT_FLUSH))


def bring_to_rest(process, number):
    """Flushes a frozen guest's buffered data and journal, so that the kernel has nothing left to write later."""
    for point in mount_points(process, number)[:1]:
        _tell(process, point, (FREEZE, 0), (THAW, 0))


def cut_off(process, number):
    """Shuts the file systems down and unmounts them in the guest. Some file systems support only the unmount."""
    shut_down(process, number)
    for point in mount_points(process, number):
        subprocess.run(['nsenter', f'--target={process}', '--mount', '--pid', 'umount', '--lazy', point], check=True)


def _tell(process, point, *calls):
    try:
        folder = os.open(f'/proc/{process}/root{point}', os.O_RDONLY)
        try:
            for call in calls:
                fcntl.ioctl(folder, *call)
        finally:
            os.close(folder)
    except OSError:
        pass  # the file system does not support this ioctl


def mount_points(process, number):
    device = f'{os.major(number)}:{os.minor(number)}'
    with open(f'/proc/{process}/mountinfo') as file:
        fields = [line.split() for line in file]
    # The kernel escapes spaces and similar characters in octal. The deepest mount points are returned first.
    points = [re.sub(r'\\(\d{3})', lambda octal: chr(int(octal[1], 8)), field[4]) for field in fields if field[2] == device]
    return sorted(points, key=len, reverse=True)
