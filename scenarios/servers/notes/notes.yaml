faultline: 1
name: notes
description: The tutorial's store, without a container image. A hunt finds its bug and requires only Python.
duration: 5s
cluster:
  nodes: 1
  program: server
  server:
    command: python3 /scenario/notes.py
    ready: {port: 8000}
    client: {builtin: http, options: {port: 8000}}
workload: {type: register, clients: 2, keys: 4, think: 100ms}
expect: [safety, linearizable]
