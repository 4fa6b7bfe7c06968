"""Usage: query_loop.py DSN SQL SECONDS. Runs a statement at an interval, and reconnects after errors."""

import sys
import time

import psycopg2
from service import report_progress

dsn, statement, seconds = sys.argv[1:]
while True:
    try:
        connection = psycopg2.connect(dsn, user="postgres", connect_timeout=5)
        connection.autocommit = True
        while True:
            connection.cursor().execute(statement)
            report_progress()
            time.sleep(int(seconds))
    except psycopg2.Error as error:
        print(repr(error), flush=True)
        time.sleep(1)
