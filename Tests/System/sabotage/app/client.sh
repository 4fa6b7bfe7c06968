# The clients of server.py that need no library. The first argument selects one. Bash starts ten times as fast as Python.
trap '' PIPE

# request SERVER JSON [SECONDS]: sets `reply` to the outcome and `value` to its value, and fails unless the outcome is ok.
request() {
  reply='{"type": "fail", "error": "connection refused"}'
  { exec 3<>"/dev/tcp/$1/80"; } 2>/dev/null || return
  echo "{\"client\": \"$HOSTNAME\", ${2#\{}" >&3
  read -r ${3:+-t $3} reply <&3 || reply='{"type": "info", "error": "no response"}'
  exec 3<&-
  value=${reply#*\"value\": }
  value=${value%\}}
  [[ $reply == *'"ok"'* ]]
}

# Speaks the line protocol itself.
lines() {
  while read -r line; do
    [[ $line =~ \"server\":\ ?\"([^\"]*) ]]
    request "${BASH_REMATCH[1]}" "$line"
    echo "$reply"
  done
}

# once WORKLOAD FUNCTION SERVER [KEY [VALUE [EXPECTED]]]: one process for each operation.
once() {
  request "$3" "{\"workload\": \"$1\", \"f\": \"$2\", \"key\": \"$4\", \"value\": ${5:-null}, \"expected\": ${6:-null}}" ||
    { echo "$reply" && exit 1; }
  echo "${value#null}"
}

# A test that retries forever, as many do: each identifier is greater than the last one.
tests() {
  for server in n1 n2; do
    for ((pause = 1; ; pause *= 2)); do
      request $server '{"workload": "unique-ids", "f": "generate"}' 5 && break
      sleep "${pause}e-1"
    done
    last=0
    [ ! -e /tmp/last ] || read -r last </tmp/last
    [ "$value" -gt "$last" ] || exit 1
    echo "$value" >/tmp/last
  done
}

# A suite that repeats that test for as long as the run lasts.
suite() {
  for _ in {1..10}; do
    tests
    sleep 0.2
  done
}

# Chooses its operations, and reports them.
reporting() {
  exec 4<> <(:)
  for ((number = $1 * 1000000; ; number++)); do
    server=n$((RANDOM % 2 + 1))
    fields="\"key\": \"k$((number % 3))\", \"value\": $number"
    # Most operations are reads, so that a lost value is read before it is overwritten.
    if ((number % 4 == 0)); then functions=(write put); else functions=(read get); fi
    echo "{\"type\": \"invoke\", \"f\": \"${functions[0]}\", \"server\": \"$server\", $fields}"
    request $server "{\"workload\": \"register\", \"f\": \"${functions[1]}\", $fields}" 1
    echo "$reply"
    read -r -t 0.05 <&4
  done
}

"$@"
