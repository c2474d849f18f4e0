import { deepEqual, match } from "node:assert/strict";
import type { Fixture } from "../harness/fixture";

/** A change of the program's configuration. */
interface Change {
  config: Parameters<Fixture["setConfig"]>[0];
  /** The steps that its preview must list. */
  preview: RegExp;
}

/** The parts of the scenario that differ between datastores. */
export interface Scenario {
  /** The members after the creation, and again after the shrink. */
  members: string[];
  /** The run is killed after the step `killAfter`, and then repeated. */
  grow: Change & { adds: string[]; killAfter: string };
  /** Runs on the grown cluster, for example to put data on the new members. */
  afterGrow?(): Promise<void>;
  shrink: Change;
  /** The member whose server and volume are deleted. */
  lost: string;
  /** `assertApplied` asks the running servers for the value. */
  setting: Change & { assertApplied(): Promise<void> };
}

/** Defines the end-to-end tests of a datastore. A client writes throughout, and each test checks all its rows. */
export function endToEnd(fixture: Fixture, { members, grow, afterGrow, shrink, lost, setting }: Scenario): void {
  async function assertHealthy(names: string[]): Promise<void> {
    deepEqual(await fixture.servers(), [...names].sort());
    await fixture.assertHealthy();
  }

  async function preview(change: Change): Promise<void> {
    await fixture.setConfig(change.config);
    match((await fixture.previewed()).join("; "), change.preview);
  }

  it("is created, and a client starts to write", async () => {
    await fixture.up();
    await fixture.again();
    await assertHealthy(members);
    await fixture.write();
  });

  it("grows, although the first run is killed", async () => {
    await preview(grow);
    await fixture.during("grow, killed and run again", async () => {
      await fixture.killAfter(grow.killAfter);
      await fixture.up();
    });
    await assertHealthy([...members, ...grow.adds]);
    await afterGrow?.();
  });

  it("shrinks", async () => {
    await preview(shrink);
    await fixture.during("shrink", fixture.up);
    await assertHealthy(members);
  });

  it("replaces a member whose server and volume are lost", async () => {
    await fixture.during("replace a lost member", async () => {
      await fixture.lose(lost);
      match((await fixture.stepsOfUp()).join("; "), new RegExp(`join ${lost}`));
    });
    await assertHealthy(members);
  });

  it("changes a setting with a rolling restart", async () => {
    await preview(setting);
    await fixture.during("change a setting", fixture.up);
    await setting.assertApplied();
    await assertHealthy(members);
  });

  it("has lost no acknowledged write", () => fixture.nothingLost());

  it("leaves nothing in the cloud when it is destroyed", async () => deepEqual(await fixture.destroy(), []));
}
