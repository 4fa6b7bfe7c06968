# Debian packages: gcc libc6-dev
faultline: 1
name: windows
description: A small program whose defects each need one kind of feedback. With `TWIN=twin` it is correct.
duration: 3s
cluster:
  nodes: 1
  program: server
  server:
    setup: cc -pthread -o windows /scenario/windows.c
    command: exec ./windows $DEFECT $TWIN
    environment: {DEFECT: file, TWIN: ''}
expect: [safety]
