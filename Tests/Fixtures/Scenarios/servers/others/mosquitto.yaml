faultline: 1
name: mosquitto
description: The retained messages of an MQTT broker as a key-value store.
requires: {apt: [mosquitto, mosquitto-clients]}
duration: 11s
cluster:
  nodes: 1
  program: server
  server:
    command: mosquitto -c mosquitto.conf
    files:
      mosquitto.conf: |
        listener 1883
        allow_anonymous true
    ready: {port: 1883}
    client:
      get:
        command: mosquitto_sub -h n1 -t ${key} -C 1
      put:
        command: mosquitto_pub -h n1 -t ${key} -m ${value} --retain --qos 1
workload: {type: register, rate: 8/s, keys: 2}
faults: [{at: 3s, for: 2s, partition: {from: c1, to: n1}}]
expect: [safety, linearizable, recovers: {within: 5s}]
