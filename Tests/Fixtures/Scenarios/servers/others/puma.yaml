faultline: 1
name: puma
description: A Ruby application in Puma.
requires: {apt: [puma, curl]}
duration: 11s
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
    ready: {port: 8080}
    client:
      get:
        command: curl -sSf http://n1:8080/${key}
        absent: 'error: 404'
      put:
        command: curl -sSf -X PUT http://n1:8080/${key} -d ${value}
workload: {type: register, rate: 3/s, keys: 2}
faults: [{at: 3s, for: 2s, partition: {from: c1, to: n1}}]
expect: [safety, linearizable, recovers: {within: 5s}]
