import { after, before } from "mocha";
import { StandIn } from "./nova";

/** Runs the tests of a suite with exactly these OpenStack environment variables. */
export function withAccess(variables: Record<string, string> = {}): void {
  const were = Object.fromEntries(Object.entries(process.env).filter(([name]) => name.startsWith("OS_")));
  const become = (wanted: Record<string, string | undefined>) => {
    for (const name of Object.keys(process.env)) if (name.startsWith("OS_")) delete process.env[name];
    Object.assign(process.env, wanted);
  };
  before(() => become(variables));
  after(() => become(were));
}

/** Complete credentials for a Nova that does not exist. */
export const anna = {
  OS_AUTH_URL: "http://127.0.0.1:1/v3",
  OS_USERNAME: "anna",
  OS_PASSWORD: "not-a-secret",
  OS_PROJECT_NAME: "shop",
};

/** Serves a fake Nova during the enclosing suite, and puts its credentials into the environment. */
export function withFakeNova(): StandIn {
  const nova = new StandIn();
  const variables: Record<string, string> = { ...anna, OS_PASSWORD: "the-password" };
  before(async () => {
    variables.OS_AUTH_URL = `${await nova.start()}/identity`;
  });
  withAccess(variables);
  after(() => nova.stop());
  return nova;
}
