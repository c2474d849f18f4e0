import { names, type Member } from "../planning/spec";

/** Says where the data of members are that go: who does not know that pays for them for ever. */
export function tellOfKeptVolumes(cluster: string, leavers: Member[]): void {
  const gone = leavers.filter(({ volume }) => volume !== "");
  if (gone.length === 0) return;
  console.log(
    `[${cluster}] the data of ${names({ members: gone }).join(", ")} stay on their volumes, unless \`volume.keep\` is false; this deletes them for good: openstack volume delete ${gone.map(({ volume }) => volume).join(" ")}`,
  );
}
