import { addGuestFiles } from "../../../devcloud";

const options = [
  "-Dcassandra.ring_delay_ms=5000",
  "-Dcassandra.broadcast_interval_ms=10000",
  "-Dcassandra.skip_wait_for_gossip_to_settle=0",
  "-Dcassandra.superuser_setup_delay_ms=1000",
  "-Dcassandra.auth_bcrypt_gensalt_log2_rounds=4",
].join(" ");

/** Shortens Cassandra's password checks, and its fixed waits of up to a minute, on guests that are created from now on. */
export const shortenWaits = (): void =>
  addGuestFiles({
    "/etc/systemd/system/cassandra.service.d/test.conf": `[Service]\nEnvironment="JAVA_TOOL_OPTIONS=${options}"\n`,
  });
