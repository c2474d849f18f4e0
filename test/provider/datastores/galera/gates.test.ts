import { rejects } from "node:assert/strict";
import {
  waitUntilDataIsOnDisk,
  waitOptionsWhileDiskIsBusy,
} from "../../../../provider/datastores/galera/actions/gates";
import { handlersByAction } from "../../../../provider/datastores/galera/actions/handlers";
import { connectToMember, type GaleraGuest } from "../../../../provider/datastores/galera/guest";
import { waitUntil } from "../../../../provider/waiting";
import { fast } from "../../../support/clock";
import { member } from "../../../support/cluster";
import { guests, running } from "./servers";

/** Returns the kernel's statistics for a volume to which clients write 10 MiB per second. */
const written = () => `0 0 0 0 0 0 ${Math.floor(Date.now() / 1000) * 10 * 2048} 0\n`;

describe("galera: waiting while clients write", () => {
  it("times out if another member does not join", () =>
    fast(async () => {
      const { three } = guests(running("db-1", "db-2"), { traffic: written });
      await rejects(handlersByAction.verify(three, member("db-1")), {
        name: "TimedOut",
        message:
          /^waited 30\d s for db-1, db-2, db-3 to be Synced in one cluster; last seen: .*db-3 is not responding yet$/,
      });
    }));

  it("times out even though the volume stays active", () =>
    fast(async () => {
      const { three } = guests(running("db-1", "db-2", "db-3"), { traffic: written });
      await rejects(
        waitUntil(
          "the work",
          waitOptionsWhileDiskIsBusy(await connectToMember(three, "db-1")),
          async () => "it goes on",
        ),
        { name: "TimedOut", message: /^waited 180\d s / },
      );
    }));

  it("times out on a state transfer only once the transfer itself has stalled", () =>
    fast(async () => {
      const joiner = await connectToMember(guests(running("db-2", "db-3"), { traffic: written }).three, "db-1");
      const startedAt = Date.now();
      const received = () => Math.min(Date.now() - startedAt, 3_600_000) * 2 ** 20;
      const probe: GaleraGuest["probe"] = async (command, input) => {
        if (command.includes("sst_in_progress")) return "yes\n";
        return command.includes("mbstream") ? `mbstream=${received()}\n` : joiner.probe(command, input);
      };
      await rejects(
        waitUntil(
          "the transfer",
          { ...waitOptionsWhileDiskIsBusy({ ...joiner, probe }), every: 10_000 },
          async () => "it runs",
        ),
        { name: "TimedOut", message: /^waited 54\d\d s .* MiB through mbstream, with no progress for 1800 s/ },
      );
    }));

  describe("for received data to be flushed", () => {
    /** Creates a member that is still starting and has `left()` MiB of dirty pages. */
    const settling = async (left: () => number): Promise<GaleraGuest> => {
      const guest = await connectToMember(guests(running("db-1", "db-2", "db-3"), { traffic: written }).three, "db-1");
      const probe: GaleraGuest["probe"] = async (command, input) =>
        command.includes("-p ActiveState -p Job")
          ? "ActiveState=activating\nJob=\n"
          : command.includes("/proc/meminfo")
            ? `Dirty=${left() * 1024}\nWriteback=0\n`
            : guest.probe(command, input);
      return { ...guest, probe };
    };

    it("times out if the amount to flush does not shrink", () =>
      fast(async () => {
        await rejects(waitUntilDataIsOnDisk(await settling(() => 5000 + (Date.now() % 7))), {
          name: "TimedOut",
          message: /^waited 9[34]\d s .*: the flush is still running/,
        });
      }));

    it("continues while the amount to flush shrinks", () =>
      fast(async () => {
        const began = Date.now();
        await rejects(waitUntilDataIsOnDisk(await settling(() => Math.max(0, 5000 - (Date.now() - began) / 1000))), {
          name: "TimedOut",
          message: /^waited 59\d\d s .*, 4992 MiB less to flush, with no progress for 930 s$/,
        });
      }));
  });
});
