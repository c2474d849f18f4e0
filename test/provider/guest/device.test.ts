import { equal } from "node:assert/strict";
import { findVolumeDeviceScript } from "../../../provider/guest/device";
import { needsRoot, withPrivateMounts } from "./box";

const [volume, other] = ["3f9c0011-2233-4455-8677-8899aabbccdd", "3f9c0011-2233-4455-9677-8899aabbccdd"];

describe("the device of a volume", () => {
  before(needsRoot);

  /** Returns the device that a guest finds, given these links in /dev/disk/by-id and these files in /sys/block. */
  const found = async (links: string[], files: Record<string, string> = {}, id = volume): Promise<string> => {
    const [made, written] = [
      links.map((name) => `touch '/dev/disk/by-id/${name}'`),
      Object.entries(files).map(
        ([path, text]) => `mkdir -p $(dirname /sys/block/${path}); printf '${text}' >/sys/block/${path}`,
      ),
    ];
    const prepare = [
      "mount -t tmpfs none /dev/disk",
      "mount -t tmpfs none /sys/block",
      "mkdir /dev/disk/by-id",
      ...made,
      ...written,
    ].join("\n");
    return (
      await withPrivateMounts([
        "/bin/bash",
        "--norc",
        "-euo",
        "pipefail",
        "-c",
        `[ -e /dev/disk ] || mkdir /dev/disk\n${prepare}\n${findVolumeDeviceScript(id)}echo "$device"`,
      ])
    ).stdout;
  };

  for (const [bus, name] of Object.entries({
    virtio: `virtio-${volume.slice(0, 20)}`,
    "virtio, with its whole id": `virtio-${volume}`,
    "virtio-scsi": `scsi-0QEMU_QEMU_HARDDISK_${volume}`,
    "virtio-scsi of an older QEMU": `scsi-0QEMU_QEMU_HARDDISK_${volume.slice(0, 20)}`,
    SATA: `ata-QEMU_HARDDISK_${volume.slice(0, 20)}`,
    ESXi: `wwn-0x${volume.replaceAll("-", "")}`,
  }))
    it(`is found by its name on ${bus}`, async () => {
      const others = [
        "virtio-root",
        `virtio-${other.slice(0, 20)}`,
        `scsi-0QEMU_QEMU_HARDDISK_${other}`,
        `${name}-part1`,
      ];
      equal(await found([...others, name]), `/dev/disk/by-id/${name}`);
      equal(await found(others), "");
    });

  it("is empty if the member has no volume, whatever disks exist", async () =>
    equal(await found(["virtio-root", `virtio-${other}`], { "vda/serial": "root" }, ""), ""));

  it("is found by its serial number if udev has no link for it", async () => {
    equal(
      await found([], { "vda/serial": "root", "vdb/serial": other.slice(0, 20), "vdc/serial": volume.slice(0, 20) }),
      "/dev/vdc",
    );
    equal(
      await found([], {
        "sda/device/vpd_pg80": "\\000\\200\\000\\044root",
        "sdb/device/vpd_pg80": `\\000\\200\\000\\044${volume}`,
      }),
      "/dev/sdb",
    );
    equal(await found(["virtio-root"], { "sdb/device/vpd_pg80": other }), "");
  });
});
