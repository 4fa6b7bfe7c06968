"""The built-in client for PostgreSQL, MySQL and MariaDB. It creates one table and stores all data in it."""

import sys

from faultline_client import Client, serve

TABLE = "create table if not exists faultline (k varchar(64) primary key, v text)"


class SQLClient(Client):
    def execute(self, statement, *arguments):
        self.cursor.execute(statement, arguments or None)
        return self.cursor

    def close(self):
        self.cursor.connection.close()

    def begin(self):
        self.execute("begin")

    def commit(self):
        self.execute("commit")

    def rollback(self):
        self.execute("rollback")

    def get(self, key):
        row = self.execute("select v from faultline where k = %s", key).fetchone()
        return row and row[0]

    def delete(self, key):
        self.execute("delete from faultline where k = %s", key)

    def cas(self, key, old, new):
        if old is None:
            return self.execute(self.INSERT, key, new).rowcount == 1
        return self.execute("update faultline set v = %s where k = %s and v = %s", new, key, old).rowcount == 1

    def put(self, key, text):
        self.execute(self.UPSERT + "%s", key, text, text)

    def append(self, key, element):
        self.execute(self.UPSERT + "concat(faultline.v, %s)", key, str(element), f",{element}")

    @property
    def isolation(self):
        return self.options.get("isolation", "serializable").replace("-", " ").replace("_", " ")


class PostgresClient(SQLClient):
    INSERT = "insert into faultline values (%s, %s) on conflict do nothing"
    UPSERT = "insert into faultline values (%s, %s) on conflict (k) do update set v = "

    def connect(self):
        option = self.options.get
        connection = psycopg2.connect(
            host=self.server, port=self.port(5432), user=option("user"), password=option("password"), dbname=option("database", "postgres")
        )
        connection.autocommit = True
        self.cursor = connection.cursor()
        try:
            self.execute(TABLE)
        except psycopg2.Error as error:
            # Another client is creating the table, or the server is a replica.
            if error.pgcode not in ("23505", "42P07", "42710", "25006"):
                raise
        self.execute(f"set session characteristics as transaction isolation level {self.isolation}")

    def is_conflict(self, error):
        # Serialization failure, deadlock, unique violation and lock timeout (PostgreSQL manual, appendix A).
        return getattr(error, "pgcode", None) in ("40001", "40P01", "23505", "55P03")

    def is_failure(self, error):
        # The server is read-only.
        return getattr(error, "pgcode", None) == "25006"


class MySQLClient(SQLClient):
    INSERT = "insert ignore into faultline values (%s, %s)"
    UPSERT = "insert into faultline values (%s, %s) on duplicate key update v = "

    def connect(self):
        option = self.options.get
        connection = pymysql.connect(
            host=self.server, port=self.port(3306), user=option("user", "root"), password=option("password", ""), autocommit=True,
            client_flag=pymysql.constants.CLIENT.FOUND_ROWS,
        )
        self.cursor = connection.cursor()
        database = "`" + option("database", "test").replace("`", "``") + "`"
        try:
            self.execute(f"select 1 from {database}.faultline limit 0")
        except pymysql.Error as error:
            # Only what is missing is created, because a replica rejects even `create if not exists`.
            if error.args[:1] not in [(1049,), (1146,)]:
                raise
            self.execute(f"create database if not exists {database}")
            self.execute(TABLE.replace("faultline", f"{database}.faultline"))
        self.execute(f"use {database}")
        self.execute(f"set session transaction isolation level {self.isolation}")

    def is_conflict(self, error):
        # Record changed since last read, duplicate key, lock wait timeout and deadlock.
        return error.args[:1] in [(1020,), (1062,), (1205,), (1213,)]

    def is_failure(self, error):
        # The Galera node is not ready (1047), or the server is read-only (1290, 1836).
        return error.args[:1] in [(1047,), (1290,), (1836,)]


if sys.argv[1] == "postgres":
    import psycopg2

    serve(PostgresClient)
else:
    import pymysql

    serve(MySQLClient)
