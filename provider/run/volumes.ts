import { memberNamesOf, type Member } from "../planning/spec";

/** Logs the volumes that removed members leave behind, so that users do not keep paying for them unknowingly. */
export function logVolumesOfRemovedMembers(cluster: string, leavers: Member[]): void {
  const withVolumes = leavers.filter(({ volume }) => volume !== "");
  if (withVolumes.length === 0) return;
  console.log(
    `[${cluster}] the data volumes of ${memberNamesOf({ members: withVolumes }).join(", ")} are kept, unless \`volume.keep\` is false. To delete them permanently, run: openstack volume delete ${withVolumes.map(({ volume }) => volume).join(" ")}`,
  );
}
