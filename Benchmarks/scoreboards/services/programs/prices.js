// A WebSocket feed of prices (`prices.js feed`), or a subscriber that reconnects whenever its connection closes.
const fs = require("fs");
const WebSocket = require("ws");

function publish() {
  const server = new WebSocket.Server({ port: 8000 });
  server.on("connection", (socket) => socket.on("error", (error) => console.log(error.message)));
  setInterval(() => server.clients.forEach((socket) => socket.send("42")), 1000);
}

function subscribe() {
  const socket = new WebSocket("ws://feed:8000", { handshakeTimeout: 5000 });
  let isAlive = true;
  const ping = () => {
    if (!isAlive) return socket.terminate();
    isAlive = false;
    socket.ping();
  };
  let heartbeat;
  socket.on("open", () => (heartbeat = process.env.HEARTBEAT && setInterval(ping, 10000)));
  socket.on("pong", () => (isAlive = true));
  socket.on("message", () => fs.writeFileSync("/tmp/progress", ""));
  socket.on("error", (error) => console.log(error.message));
  socket.on("close", () => {
    clearInterval(heartbeat);
    setTimeout(subscribe, 1000);
  });
}

process.argv[2] === "feed" ? publish() : subscribe();
