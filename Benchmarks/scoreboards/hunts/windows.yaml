faultline: 1
name: windows
description: A small program with bugs that each require one kind of hunt feedback to find. `TWIN=twin` selects the fixed version.
requires: {apt: [gcc, libc6-dev]}
duration: 3s
cluster:
  nodes: 1
  program: server
  server:
    setup: cc -pthread -o windows /scenario/windows.c
    command: exec ./windows $DEFECT $TWIN
    environment: {DEFECT: file, TWIN: ''}
# The program checks itself, and exits if it finds a defect.
settle: {skip: service-recovers}
expect: [safety]
