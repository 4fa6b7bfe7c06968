# Debian packages: puma curl
faultline: 1
name: puma
description: A Ruby application in Puma.
duration: 14s
cluster:
  nodes: 1
  program: server
  server:
    command: puma --port 8080
    files:
      config.ru: |
        values = {}
        run(lambda do |request|
          values[request["PATH_INFO"]] = request["rack.input"].read if request["REQUEST_METHOD"] == "PUT"
          [200, {}, [values.fetch(request["PATH_INFO"], "")]]
        end)
    client:
      get:
        command: curl -sSf http://n1:8080/${key}
        absent: 'error: 404'
      put:
        command: curl -sSf -X PUT http://n1:8080/${key} -d ${value}
workload: {type: commands, rate: 3/s, mix: {put: 50%, get: 50%}, keys: 2, start: 3s}
faults:
  - {at: 6s, for: 2s, partition: {from: c1, to: n1}}
expect: [safety, linearizable, recovers: {within: 5s}]
