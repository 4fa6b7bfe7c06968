#!/bin/sh
# Starts and stops faults from a test in any language. See docs/how-to/tests.md.
usage() {
  cat >&2 <<'END'
usage: faults start FAULT            start a fault, such as '{crash: db}', and print its ID
       faults stop [ID]              stop one fault, or all
       faults during FAULT COMMAND…  run a command while a fault is active
       faults test NAME COMMAND…     run a command as a test with its own result
END
  exit 64
}

# Prints the whole response to a request. Images differ in the programs that they have.
#   send METHOD PATH BODY
send() {
  address=${FAULTLINE_API#http://}
  length=$(printf %s "$3" | wc -c)
  printf '%s %s HTTP/1.0\r\nContent-Length: %d\r\n\r\n%s' "$1" "$2" "$length" "$3" |
    if command -v bash >/dev/null; then
      # shellcheck disable=SC2016
      bash -c 'exec 3<>"/dev/tcp/$0/$1" && cat >&3 && cat <&3' "${address%:*}" "${address#*:}"
    else
      nc "${address%:*}" "${address#*:}"
    fi
}

# Prints the body of a successful response, or reports the error.
request() {
  response=$(send "$1" "$2" "${3-}")
  body=$(printf '%s\n' "$response" | sed '1,/^.$/d')
  case "$response" in
    "HTTP/1.1 2"*) printf %s "$body" ;;
    *)
      echo "faults: ${body:-cannot reach Faultline; this command needs bash or nc}" >&2
      return 1
      ;;
  esac
}

start() {
  started=$(request POST /faults "$1") || return
  echo "$started" | tr -cd '0-9\n'
}

report() { request POST /tests "{\"name\": \"$name\", \"status\": \"$1\"}"; }

case "${1-}/$#" in
  start/2) start "$2" ;;
  stop/1) request DELETE /faults ;;
  stop/2) request DELETE "/faults/$2" ;;
  during/[12] | test/[12]) usage ;;
  during/*)
    id=$(start "$2") || exit
    shift 2
    "$@"
    code=$?
    request DELETE "/faults/$id" && exit "$code"
    ;;
  test/*)
    name=$(printf %s "$2" | tr '\001-\037' ' ' | sed 's/["\\]/\\&/g')
    shift 2
    report started || exit
    "$@"
    code=$?
    if [ "$code" = 0 ]; then report passed; else report failed; fi && exit "$code"
    ;;
  *) usage ;;
esac
