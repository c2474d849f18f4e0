import { isDeepStrictEqual } from "node:util";
import * as grpc from "@grpc/grpc-js";
import { version } from "@pulumi/openstack/package.json";
import { PluginInfo } from "@pulumi/pulumi/proto/plugin_pb";
import { ResourceProviderService } from "@pulumi/pulumi/proto/provider_grpc_pb";
import * as proto from "@pulumi/pulumi/proto/provider_pb";
import { Empty } from "google-protobuf/google/protobuf/empty_pb.js";
import { Struct } from "google-protobuf/google/protobuf/struct_pb.js";
import { createResource, deleteResource } from "./cloud";
import type { Participant, World } from "./world";

/** The answers to the components' questions. The cloud refuses all other questions, as a real one may. */
const answers: Record<string, object> = {
  getFlavor: { ram: 16384, vcpus: 4, disk: 20 },
  getImage: { minRamMb: 0, minDiskGb: 0 },
  getNetwork: { id: "network", subnets: ["subnet"] },
  getSubnet: { ipVersion: 4 },
};

/** Properties whose change replaces a resource. */
const immutable = ["instanceId", "volumeId", "networks"];

const structOf = (value: object): Struct => Struct.fromJavaScript(value as never);
const typeAndName = (urn: string) => urn.split(":").filter(Boolean).slice(-2) as [string, string];

/** Serves a fake of the OpenStack plugin on a loopback port, for PULUMI_DEBUG_PROVIDERS. */
export async function servePlugin(participants: Participant[]): Promise<{ port: number; close(): void }> {
  const server = new grpc.Server();
  const handlers = Object.entries(methodsOf(participants)).map(([name, method]) => {
    const handler: grpc.handleUnaryCall<never, unknown> = ({ request }, respond) =>
      void (async () => method(request))().then(
        (response) => respond(null, response),
        (error: Error) => respond({ code: grpc.status.UNKNOWN, details: error.message }),
      );
    return [name, handler];
  });
  server.addService(ResourceProviderService as never, Object.fromEntries(handlers));
  const port = await new Promise<number>((resolve, reject) =>
    server.bindAsync("127.0.0.1:0", grpc.ServerCredentials.createInsecure(), (error, bound) =>
      error ? reject(error) : resolve(bound),
    ),
  );
  return { port, close: () => server.forceShutdown() };
}

function methodsOf(participants: Participant[]): Record<string, (request: never) => unknown> {
  /** Acts in all worlds, and returns the result of the first. */
  async function inAll<Result>(act: (participant: Participant) => Promise<Result>): Promise<Result> {
    const pending = participants.map(act);
    const results = await Promise.all(pending.map((result) => result.then(JSON.stringify, String)));
    for (const [index, result] of results.entries())
      if (result !== results[0]) participants[index]!.divergence ??= String(result);
    return pending[0]!;
  }
  const change = <Result>(verb: string, urn: string, act: (world: World) => Result): Promise<Result> =>
    inAll(async ({ world, listener }) => {
      const action = [verb, ...typeAndName(urn)].join(" ");
      await listener({ source: "cloud", when: "before", action });
      const result = act(world);
      await listener({ source: "cloud", when: "after", action });
      return result;
    });
  return {
    attach: () => new Empty(),
    cancel: () => new Empty(),
    getPluginInfo: () => new PluginInfo().setVersion(version),
    configure: () => new proto.ConfigureResponse(),
    invoke: (request: proto.InvokeRequest) => {
      const answer = answers[request.getTok().split(":").at(-1)!];
      if (!answer) throw new Error("Forbidden");
      return new proto.InvokeResponse().setReturn(structOf(answer));
    },
    check: (request: proto.CheckRequest) => new proto.CheckResponse().setInputs(request.getNews()),
    diff: (request: proto.DiffRequest) => {
      const [olds, news] = [request.getOlds()!.toJavaScript(), request.getNews()!.toJavaScript()];
      const replaces = immutable.filter((key) => !isDeepStrictEqual(olds[key], news[key]));
      // Without a verdict, the engine compares the inputs itself.
      const response = new proto.DiffResponse().setReplacesList(replaces);
      return replaces.length > 0 ? response.setChanges(proto.DiffResponse.DiffChanges.DIFF_SOME) : response;
    },
    create: async (request: proto.CreateRequest) => {
      const properties = await change("create", request.getUrn(), (world) => {
        const id = createResource(world, ...typeAndName(request.getUrn()), request.getProperties()!.toJavaScript());
        return world.resources[id]!.properties;
      });
      return new proto.CreateResponse().setId(String(properties.id)).setProperties(structOf(properties));
    },
    read: async (request: proto.ReadRequest) => {
      const resource = await inAll(async ({ world }) => world.resources[request.getId()]);
      const response = new proto.ReadResponse();
      return resource ? response.setId(request.getId()).setProperties(structOf(resource.properties)) : response;
    },
    update: async (request: proto.UpdateRequest) => {
      const properties = await change("update", request.getUrn(), (world) =>
        Object.assign(world.resources[request.getId()]!.properties, request.getNews()!.toJavaScript()),
      );
      return new proto.UpdateResponse().setProperties(structOf(properties));
    },
    delete: async (request: proto.DeleteRequest) => {
      await change("delete", request.getUrn(), (world) => deleteResource(world, request.getId()));
      return new Empty();
    },
  };
}
