faultline: 1
name: echo
duration: 1s
cluster:
  program: server
  nodes:
    - {name: echo, server: {command: python3 /scenario/echo.py, ready: {port: 7}, ports: ["7007:7"]}}
