// The test network's mail server. Its process also keeps the network namespace alive. It prints each email as a JSON line, and exits when
// stdin closes.

import { text } from "node:stream/consumers";
import { SMTPServer } from "smtp-server";

const server = new SMTPServer({
  ...(JSON.parse(process.argv[2] ?? "") as { cert: string; key: string }),
  disableReverseLookup: true,
  logger: false,
  onAuth: ({ username, password }, _, done) => done(null, { user: `${username}:${password}` }),
  onData: (stream, { user, envelope }, done) => {
    void text(stream).then((raw) => {
      process.stdout.write(`${JSON.stringify({ login: user, to: envelope.rcptTo.map(({ address }) => address), raw })}\n`);
      done();
    });
  },
});
server.on("error", (error) => process.stderr.write(`${error.message}\n`));
server.listen(587, "0.0.0.0", () => process.stdout.write("booted\n"));
process.stdin.on("close", () => process.exit(0)).resume();
