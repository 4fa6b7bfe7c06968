faultline: 1
name: gunicorn
description: A Python application in Gunicorn, with one worker process and four threads.
requires: {apt: [gunicorn, curl]}
duration: 11s
cluster:
  nodes: 1
  program: server
  server:
    command: gunicorn --bind :8080 --threads 4 store:application
    files:
      store.py: |
        values = {}
        def application(request, respond):
            if request["REQUEST_METHOD"] == "PUT":
                values[request["PATH_INFO"]] = request["wsgi.input"].read()
            respond("200 OK", [])
            return [values.get(request["PATH_INFO"], b"")]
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
