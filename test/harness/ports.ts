import { connect } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";

const accepts = (host: string, port: number): Promise<boolean> =>
  new Promise((resolve) => {
    const socket = connect({ host, port, timeout: 300 });
    const end = (isOpen: boolean) => () => {
      socket.destroy();
      resolve(isOpen);
    };
    socket.on("connect", end(true)).on("timeout", end(false)).on("error", end(false));
  });

/** Connects to a member's port again and again while `run` lasts. Returns the time of the first connection. */
export async function firstConnectionDuring(run: Promise<unknown>, address: string, port: number): Promise<number> {
  let isOver = false;
  const ended = run.finally(() => (isOver = true));
  ended.catch(() => undefined);
  while (!isOver && !(await accepts(address, port))) await sleep(100);
  const time = Date.now();
  await ended;
  return time;
}
