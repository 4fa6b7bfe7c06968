# A client for `set-full` that appends orders to a Redis list with redis-rb. It has no retries of its own.
require "json"
require "redis"

options = ENV["RECONNECT_ATTEMPTS"] ? { reconnect_attempts: ENV["RECONNECT_ATTEMPTS"].to_i } : {}
redis = Redis.new(host: "db", **options)
$stdout.sync = true
$stdin.each_line do |line|
  operation = JSON.parse(line)
  if operation["f"] == "add"
    redis.rpush("orders", operation["value"])
    puts({ type: "ok" }.to_json)
  else
    puts({ type: "ok", value: redis.lrange("orders", 0, -1).map(&:to_i) }.to_json)
  end
rescue Redis::BaseError, SocketError => error
  puts({ type: "info", error: error.message }.to_json)
end
