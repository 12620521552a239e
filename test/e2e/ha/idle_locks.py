"""Locks two rows in two sessions that then stay idle, and waits for one of the rows in a third session.

Prints JSON with the state of both idle sessions. Fails if the third session does not get its row within 45 seconds.
"""

import json
import os

import pymysql


def connect():
    return pymysql.connect(
        host=os.environ["DATABASE"],
        user="root",
        password=os.environ["PASSWORD"],
        ssl={"ca": os.environ["CA_FILE"]},
        read_timeout=45,
    )


def lock_row(row):
    connection = connect()
    connection.query(f"SELECT id FROM locks.items WHERE id = {row} FOR UPDATE")
    return connection


def describe(connection):
    try:
        connection.ping(reconnect=False)
    except pymysql.OperationalError:
        return "disconnected"
    return "connected"


with connect() as setup:
    setup.query("CREATE DATABASE IF NOT EXISTS locks")
    setup.query("CREATE OR REPLACE TABLE locks.items (id INT PRIMARY KEY)")
    setup.query("INSERT INTO locks.items VALUES (1), (2)")
    setup.commit()

other, blocking = lock_row(1), lock_row(2)
lock_row(2)
print(json.dumps({"blocking": describe(blocking), "other": describe(other)}))
