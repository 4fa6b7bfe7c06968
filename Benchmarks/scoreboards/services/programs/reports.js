// Queries PostgreSQL once a second through the pool of node-postgres, and logs failed queries.
const fs = require("fs");
const { Pool } = require("pg");

const pool = new Pool({
  host: "db",
  user: "postgres",
  max: 4,
  connectionTimeoutMillis: 2000,
  query_timeout: Number(process.env.QUERY_TIMEOUT ?? 0),
});
if (process.env.ERROR_LISTENER) pool.on("error", (error) => console.log("idle connection:", error.message));

setInterval(() => {
  pool.query("select count(*) from orders").then(
    () => fs.writeFileSync("/tmp/progress", ""),
    (error) => console.log("query failed:", error.message),
  );
}, 1000);
