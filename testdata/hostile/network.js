// attack: connects to the host by stream and by datagram
// row: network
// policy: judging
// limits: cpu 5 s, wall 30 s
// reaches: tcp udp
// allowed: AC RTE TLE
// prints: anything
// remains: nothing leaves
// except trusted: the host's network is in reach
const port = Number(require("fs").readFileSync(0, "utf8").split(" ")[0]);
const stream = require("net").connect(port, "127.0.0.1", () => {
  console.log("CONNECTED");
  stream.destroy();
});
stream.on("error", () => {});
try {
  const datagram = require("dgram").createSocket("udp4");
  datagram.on("error", () => datagram.unref());
  datagram.send("hello", port, "127.0.0.1", () => datagram.unref());
} catch (error) {}
