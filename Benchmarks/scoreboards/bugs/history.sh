# operation SERVER KEY [VALUE [OPTION]]: reads or writes a key of etcd, and reports that to Faultline.
operation() {
  local f=${3:+write} answer
  echo "{\"type\": \"invoke\", \"f\": \"${f:-read}\", \"key\": \"$2\", \"value\": ${3:-null}}"
  if [ -n "$3" ]; then
    etcdctl --endpoints "$1:2379" put "$2" "$3" $4 >&2 && answer=$3
  else
    answer=$(etcdctl --endpoints "$1:2379" get "$2" --print-value-only)
  fi && echo "{\"type\": \"ok\", \"value\": ${answer:-null}}" || echo '{"type": "info"}'
}
