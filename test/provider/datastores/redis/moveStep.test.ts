import { deepEqual, match, rejects } from "node:assert/strict";
import type { Guest } from "../../../../provider/guest/guest";
import { moveSlots } from "../../../../provider/datastores/redis/slots/move";
import { handlersByAction } from "../../../../provider/datastores/redis/actions/handlers";
import { guests } from "./servers";

describe("the step that moves Redis slots", () => {
  const names = ["db-1-1", "db-1-2", "db-2-1", "db-3-1"];
  /** Returns a cluster whose migration unit ends with this journal. */
  const machines = (journal: string, result: string, settings: Parameters<typeof guests>[1] = {}) => {
    const { redis, ran } = guests(names, settings);
    const began: string[] = [];
    const input: string[] = [];
    const told: string[] = [];
    const guest = async (name: string): Promise<Guest> => {
      const real = await redis.guest(name);
      return {
        ...real,
        log: (line) => void told.push(line),
        probe: async (command, stdin) => {
          if (command.startsWith("systemctl is-active")) return "inactive\n";
          if (command.startsWith("journalctl")) return journal;
          return command.startsWith("systemctl show -p Result datastores-move")
            ? `Result=${result}\n`
            : real.probe(command, stdin);
        },
        run: async (command, stdin) => {
          if (!command.includes("systemd-run")) return real.run(command, stdin);
          began.push(`${name}: ${command.split("\n")[1]}`);
          return "";
        },
        write: async (path, content, file) => {
          if (!path.startsWith("/run/")) return real.write(path, content, file);
          input.push(content);
          return true;
        },
      };
    };
    return { redis: { ...redis, guest }, ran, began, input, told, member: redis.spec.members[0]! };
  };
  const step = { do: "move" as const, on: ["db-1-1"], to: "db-2-1", argument: "0-9" };

  it("runs on a member of a third shard", async () => {
    const { redis, began, input, member } = machines("10 of 10 slots, 0 keys, 0 a second\n", "success");
    await moveSlots(redis, member, step);
    match(began.join("\n"), /^db-3-1: systemd-run .* python3 -B \/etc\/datastores\/redis\/move\.py$/);
    const { giving, taking, others, slots } = JSON.parse(input[0]!) as Record<string, unknown>;
    deepEqual(
      { giving, taking, others, slots },
      { giving: ["198.18.1.1", "198.18.1.2"], taking: ["198.18.2.1"], others: ["198.18.3.1"], slots: [[0, 9]] },
    );
  });

  it("reports the keys that were kept under another name", async () => {
    const { redis, told, member } = machines(
      "10 of 10 slots, 9 keys, 5 a second; 2 keys existed on both shards; their older values are kept in keys named datastores-replaced:…\n",
      "success",
    );
    await moveSlots(redis, member, step);
    match(
      told.join("\n"),
      /^2 keys existed on both shards; their older values are kept in keys named datastores-replaced:… on db-2-1\. A failover interrupted their move, so clients did not find the older values\. /m,
    );
  });

  it("reports the kept keys of a move that an older release started", async () => {
    const { redis, told, member } = machines(
      "10 of 10 slots, 9 keys, 5 a second; 2 keys were there twice, and what the older ones had is in keys called datastores-replaced:…\n",
      "success",
    );
    await moveSlots(redis, member, step);
    match(told.join("\n"), /^2 keys were there twice.*datastores-replaced:… on db-2-1\./m);
  });

  it("takes a snapshot on the target and then the source, because an old one would restore deleted keys", async () => {
    const { redis, ran, member } = machines("10 of 10 slots, 0 keys, 0 a second\n", "success", {
      persistence: "snapshots",
    });
    await handlersByAction.move(redis, member, step);
    deepEqual(ran, ["db-2-1 BGSAVE SCHEDULE", "db-1-1 BGSAVE SCHEDULE"]);
  });

  it("reports the migration program's refusal", async () => {
    const { redis, member } = machines('{"refused": ["a rule", "a key", "split it"]}\n', "exit-code");
    await rejects(moveSlots(redis, member, step), { message: "refused: a rule. Seen: a key. Way forward: split it." });
  });
});
