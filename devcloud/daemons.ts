import type { NetworkLayout } from "./network";

/** A program that the supervisor keeps running. */
export interface Daemon {
  name: string;
  command: string;
  /** Environment variables in supervisord's format: KEY="value",… */
  environment?: string;
  /** The names of the daemons and jobs that must be ready before this daemon starts. */
  needs: string[];
  /**
   * A shell command that blocks until the daemon is ready. It does its own polling, because polling from outside the
   * container would cost more than running the daemons.
   */
  ready?: string;
}

/** A command that must finish before its dependents start. */
export interface Job {
  name: string;
  run: string;
  needs: string[];
  /** Whether the result persists in the state folder, so that a fully seeded devcloud skips the job on restart. */
  once?: boolean;
}

/** The compute hosts and their zones. */
export const computeHostZones: Record<string, string> = {
  host1: "az1",
  host2: "az1",
  host3: "az2",
  host4: "az2",
  host5: "az3",
};

const etc = "/etc/devcloud";
const serviceCommand = (program: string, ...files: string[]) =>
  [program, ...files.map((file) => `--config-file ${etc}/${file}`)].join(" ");
const agents = {
  l3: "neutron.cmd.eventlet.agents.l3",
  linuxbridge: "neutron.cmd.eventlet.plugins.linuxbridge_neutron_agent",
};
const agentCommand = (name: keyof typeof agents, ...files: string[]) =>
  serviceCommand(`/opt/devcloud/hypervisor/neutron-agent ${agents[name]}`, ...files);
const waitForPortScript = (address: string, port: number) =>
  `until exec 3<>/dev/tcp/${address}/${port}; do sleep 0.2; done 2>/dev/null`;
const sqlCommand = (query: string) => `mariadb --defaults-file=${etc}/mariadb.cnf --delimiter=// -e "${query}"`;

/**
 * Returns a command that waits for a row to exist. It polls inside the database, which is cheaper than a client loop.
 */
const waitForRowScript = (table: string, condition: string) =>
  sqlCommand(
    `begin not atomic while not exists(select 1 from ${table} where ${condition}) do do sleep(0.3); end while; end`,
  );

/** Returns an SQL condition that the timestamp is later than the database's start. Older rows are from earlier runs. */
const sinceDatabaseStart = (column: string) =>
  `${column} > utc_timestamp() - interval (select variable_value from information_schema.global_status where variable_name = 'uptime') second`;

const waitForServiceScript = (databaseDaemon: string, condition: string) =>
  waitForRowScript(
    `${databaseDaemon}.services`,
    `${condition} and ${sinceDatabaseStart("greatest(created_at, coalesce(updated_at, 0))")}`,
  );

/**
 * Returns a uWSGI command. uWSGI closes each connection after the response, so it must send `Connection: close`.
 * Otherwise keep-alive clients fail at random.
 */
const uwsgiCommand = (address: string, port: number, file: string, threads: number) =>
  `uwsgi --http-socket ${address}:${port} --plugins python3 --enable-threads ` +
  `--die-on-term --no-orphans --buffer-size 65535 --need-app --processes 1 --threads ${threads} ` +
  `--add-header "Connection: close" --disable-logging --wsgi-file ${file}`;

const seedCommand = (part: string) => `python3 /opt/devcloud/openstack/seed.py ${part}`;

export const databaseDaemon: Daemon = {
  name: "mariadb",
  command: `mariadbd --defaults-file=${etc}/mariadb.cnf`,
  needs: [],
  ready: `until ${sqlCommand("select 1")}; do sleep 0.2; done 2>/dev/null`,
};

/**
 * Returns the control plane's daemons. The start order matters: Nova's conductor and scheduler exit if their Keystone
 * user is missing, and nova-compute sleeps for a minute if no conductor is running.
 */
export function controlPlaneDaemons({ inside, api, gateway }: NetworkLayout): Daemon[] {
  // An open port is not enough: a worker that briefly outlives its killed parent accepts connections but never replies.
  const waitForHttpScript = (port: number) =>
    `${waitForPortScript(inside, port)}; until curl -s -o /dev/null ${api}:${port}/; do sleep 0.5; done`;
  return [
    databaseDaemon,
    {
      name: "memcached",
      command: "memcached -u root -l 127.0.0.1 -p 11211 -U 0 -m 64",
      needs: [],
      ready: waitForPortScript("127.0.0.1", 11211),
    },
    {
      name: "rabbitmq",
      command: "/usr/lib/rabbitmq/bin/rabbitmq-server",
      environment:
        `HOME="/var/lib/rabbitmq",RABBITMQ_CONF_ENV_FILE="/dev/null",RABBITMQ_CONFIG_FILE="${etc}/rabbitmq.conf",` +
        'RABBITMQ_NODENAME="devcloud@localhost",RABBITMQ_DIST_PORT="25672",ERL_EPMD_ADDRESS="127.0.0.1",' +
        'RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS="-kernel inet_dist_use_interface {127,0,0,1} +sbwt none +S 2:2"',
      needs: [],
      ready: waitForPortScript("127.0.0.1", 5672),
    },
    {
      name: "package-cache",
      command: `nsenter --net=/run/host-network apt-cacher-ng -c ${etc}/package-cache`,
      needs: [],
    },
    {
      name: "keystone",
      command: uwsgiCommand(inside, 5000, "/usr/bin/keystone-wsgi-public", 8),
      environment: `OS_KEYSTONE_CONFIG_FILES="${etc}/keystone.conf"`,
      needs: ["mariadb", "memcached"],
      ready: waitForHttpScript(5000),
    },
    {
      name: "placement",
      command: uwsgiCommand(inside, 8778, "/usr/bin/placement-api", 4),
      environment: `OS_PLACEMENT_CONFIG_DIR="${etc}"`,
      needs: ["mariadb"],
      ready: waitForHttpScript(8778),
    },
    {
      name: "glance",
      command: serviceCommand("glance-api", "glance-api.conf"),
      needs: ["mariadb"],
      ready: waitForHttpScript(9292),
    },
    {
      name: "neutron",
      command: serviceCommand("neutron-server", "neutron.conf", "ml2.ini"),
      needs: ["mariadb", "rabbitmq"],
      ready: waitForHttpScript(9696),
    },
    {
      name: "linuxbridge-agent",
      command: agentCommand("linuxbridge", "neutron.conf", "linuxbridge.ini"),
      environment: 'PATH="/opt/devcloud/hypervisor/bin:/usr/sbin:/usr/bin:/sbin:/bin"',
      needs: ["neutron"],
      ready: waitForRowScript(
        "neutron.agents",
        `agent_type = 'Linux bridge agent' and ${sinceDatabaseStart("heartbeat_timestamp")}`,
      ),
    },
    {
      name: "l3-agent",
      command: agentCommand("l3", "neutron.conf", "l3.ini"),
      needs: ["neutron"],
      ready: waitForRowScript(
        "neutron.agents",
        `agent_type = 'L3 agent' and ${sinceDatabaseStart("heartbeat_timestamp")}`,
      ),
    },
    {
      name: "nova-conductor",
      command: serviceCommand("nova-conductor", "nova.conf"),
      needs: ["users", "rabbitmq"],
      ready: waitForServiceScript("nova", "services.binary = 'nova-conductor'"),
    },
    { name: "nova-scheduler", command: serviceCommand("nova-scheduler", "nova.conf"), needs: ["users", "rabbitmq"] },
    {
      name: "nova-api",
      command: serviceCommand("/opt/devcloud/hypervisor/nova-api", "nova.conf"),
      needs: ["mariadb", "rabbitmq"],
      ready: waitForHttpScript(8774),
    },
    {
      name: "nova-compute",
      command: `${serviceCommand("/opt/devcloud/hypervisor/nova-compute", "nova.conf")} -- ${Object.keys(
        computeHostZones,
      )
        .map((host) => `${etc}/${host}.conf`)
        .join(" ")}`,
      needs: ["nova-conductor", "placement"],
      // A host can take servers once it is registered in Placement and the scheduler has discovered it. The scheduler
      // checks every two seconds.
      ready: Object.keys(computeHostZones)
        .flatMap((host) => [
          waitForServiceScript("nova", `services.binary = 'nova-compute' and host = '${host}'`),
          waitForRowScript("placement.resource_providers", `name = '${host}'`),
          waitForRowScript("nova_api.host_mappings", `host = '${host}'`),
        ])
        .join(" && "),
    },
    {
      name: "cinder-api",
      command: `${uwsgiCommand(inside, 8776, "/usr/bin/cinder-wsgi", 8)} --pyargv "--config-file ${etc}/cinder.conf"`,
      needs: ["mariadb", "rabbitmq"],
      ready: waitForHttpScript(8776),
    },
    {
      name: "cinder-scheduler",
      command: serviceCommand("cinder-scheduler", "cinder.conf"),
      needs: ["mariadb", "rabbitmq"],
    },
    {
      name: "cinder-volume",
      command: serviceCommand("/opt/devcloud/hypervisor/cinder-volume", "cinder.conf"),
      needs: ["mariadb", "rabbitmq"],
      ready: waitForServiceScript("cinder", "services.binary = 'cinder-volume'"),
    },
    ...swiftDaemons(inside),
    {
      name: "dns",
      // Resolves server names and rejects all other names immediately. A guest that waits for DNS timeouts takes
      // minutes to join a database cluster.
      command: `dnsmasq --keep-in-foreground --conf-file=/dev/null --no-hosts --no-resolv --address=/#/ --hostsdir=/run/names --domain=devcloud.internal --expand-hosts --bind-interfaces --listen-address=${gateway}`,
      needs: ["gateway"],
    },
  ];
}

/** Returns Swift's three storage servers, and the proxy that serves its own API and the S3 API. */
function swiftDaemons(address: string): Daemon[] {
  const commandOf = (kind: string) => `swift-${kind}-server ${etc}/swift-${kind}.conf --verbose`;
  const servers = ["object", "container", "account"].map((kind, index) => ({
    name: `swift-${kind}`,
    command: commandOf(kind),
    needs: ["swift-rings"],
    ready: waitForPortScript("127.0.0.1", 6200 + index),
  }));
  const proxy = {
    name: "swift-proxy",
    command: commandOf("proxy"),
    needs: ["memcached", ...servers.map(({ name }) => name)],
    ready: `until curl -sf -o /dev/null ${address}:8080/info; do sleep 0.5; done`,
  };
  return [...servers, proxy];
}

/** Returns the setup jobs: shell scripts, and the steps of `seed.py`, which uses the OpenStack SDK. */
export const setupJobs = ({ api }: NetworkLayout): Job[] => [
  { name: "identity", run: `bash /opt/devcloud/openstack/identity.sh ${api}:5000/v3/`, needs: ["mariadb"], once: true },
  { name: "users", run: seedCommand("users"), needs: ["keystone", "identity"], once: true },
  {
    name: "cloud",
    run: seedCommand("cloud"),
    needs: ["users", "nova-api", "glance", "neutron", "cinder-api"],
    once: true,
  },
  { name: "zones", run: seedCommand("zones"), needs: ["nova-api", "nova-compute"], once: true },
  { name: "pools", run: seedCommand("pools"), needs: ["users", "cinder-api", "cinder-scheduler", "cinder-volume"] },
  { name: "swift-rings", run: "python3 /opt/devcloud/openstack/swift-rings.py", needs: [] },
  { name: "gateway", run: "bash /opt/devcloud/container/gateway.sh", needs: ["cloud"] },
];
