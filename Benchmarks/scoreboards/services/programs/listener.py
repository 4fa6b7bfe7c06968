"""Waits for PostgreSQL notifications on an otherwise idle connection, and reconnects after errors."""

import select
import time

import psycopg2
from service import report_progress

while True:
    try:
        connection = psycopg2.connect("host=db user=postgres connect_timeout=5")
        connection.autocommit = True
        connection.cursor().execute("listen orders")
        while select.select([connection], [], []):
            connection.poll()
            if connection.notifies:
                connection.notifies.clear()
                report_progress()
    except psycopg2.Error as error:
        print(repr(error), flush=True)
        time.sleep(1)
