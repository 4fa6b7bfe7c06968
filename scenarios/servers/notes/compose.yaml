services:
  notes:
    image: ${PYTHON_IMAGE:-python:3-slim}
    command: python3 /app/notes.py
    working_dir: /var/lib/notes
    volumes:
      - ./notes.py:/app/notes.py:ro
      - data:/var/lib/notes
    restart: always
volumes:
  data:

x-faultline:
  duration: 5s
  client: {builtin: http, options: {port: 8000}}
  workload: {type: register, clients: 2, keys: 4, think: 100ms}
