import { randomUUID } from "node:crypto";
import { CloudFailed, type OpenStackClient } from "./openstack";

/**
 * Returns Neutron's reason for refusing allowed address pairs on a network, or undefined if it gives none.
 *
 * No API reports a project's permissions. So this asks for a port with a pair and with a security group that does not
 * exist. Neutron checks its extensions and its policy first, and then fails without creating anything.
 */
export async function findAddressPairRefusal(client: OpenStackClient, network: string): Promise<string | undefined> {
  const port = {
    network_id: network,
    allowed_address_pairs: [{ ip_address: "192.0.2.1" }],
    security_groups: [randomUUID()],
    fixed_ips: [],
  };
  try {
    const created = (await client.post("network", "/ports", { port })) as { port: { id: string } };
    await client.delete("network", `/ports/${created.port.id}`);
    return undefined;
  } catch (error) {
    return error instanceof CloudFailed && /allowed_address_pairs/.test(error.message) ? error.message : undefined;
  }
}
