// Runs statements with Vertica's own client. Standard input has its settings and the statements, as JSON;
// standard output gets the rows of each, or the error that ended them.
import process from "node:process";
import { Readable } from "node:stream";
import { json } from "node:stream/consumers";
import vertica from "vertica-nodejs";

const { settings, statements } = await json(process.stdin);
const client = new vertica.Client(settings);
const answers = [];
try {
  await client.connect();
  for (const { copy, ...query } of statements) {
    const copyStream = copy && Readable.from([copy], { objectMode: false });
    answers.push((await client.query({ ...query, copyStream })).rows);
  }
} catch (error) {
  answers.push(`${error.code}: ${error.message}`);
}
process.stdout.write(JSON.stringify(answers), () => process.exit(0));
