/**
 * Returns the instructions for making a member copy all data from the others again. They keep its present data, because
 * the operator may be wrong about which data are needed.
 */
export const adviceOnResyncingMember = (member = "MEMBER"): string =>
  `run \`npx pulumi-openstack-datastores set-aside ${member}\`, which keeps the old data on the volume, then \`pulumi refresh\` and \`pulumi up\` to copy all data from the other members`;

/** The same instructions for a member that also needs older packages, which only a new server gives it. */
export const adviceOnRecreatingMember =
  "run `npx pulumi-openstack-datastores set-aside MEMBER`, which keeps the old data on the volume, and delete only the member's server (`openstack server delete`). Then run `pulumi refresh` and `pulumi up` to copy all data from the other members";
