# Debian packages: mosquitto mosquitto-clients
faultline: 1
name: mosquitto
description: The retained messages of an MQTT broker as a key-value store.
duration: 14s
cluster:
  nodes: 1
  program: server
  server:
    command: mosquitto -c mosquitto.conf
    files:
      mosquitto.conf: |
        listener 1883
        allow_anonymous true
    client:
      get:
        command: mosquitto_sub -h n1 -t ${key} -C 1
      put:
        command: mosquitto_pub -h n1 -t ${key} -m ${value} --retain --qos 1
workload: {type: commands, rate: 8/s, mix: {put: 50%, get: 50%}, keys: 2, start: 3s}
faults:
  - {at: 6s, for: 2s, partition: {from: c1, to: n1}}
expect: [safety, linearizable, recovers: {within: 5s}]
