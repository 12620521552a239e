"""Inserts rows over four connections through the database Service, one transaction per row, until /tmp/stop exists.

Appends one byte to /tmp/acknowledged for each committed row. At the end, prints JSON with the number of acknowledged
rows, the number of those that are missing, the number of errors, and the longest pause between commits in seconds.
"""

import json
import os
import threading
import time

import pymysql

progress = open("/tmp/acknowledged", "ab", buffering=0)
acknowledged, errors, pauses = [], [], []


def connect():
    return pymysql.connect(
        host=os.environ["DATABASE"],
        user="root",
        password=os.environ["PASSWORD"],
        ssl={"ca": os.environ["CA_FILE"]},
        connect_timeout=5,
        read_timeout=30,
        write_timeout=30,
    )


def connect_with_retries(attempts=100):
    for _ in range(attempts):
        try:
            return connect()
        except pymysql.MySQLError:
            time.sleep(1)
    return connect()


def write(worker):
    connection, last, number = None, time.monotonic(), time.time_ns()
    while not os.path.exists("/tmp/stop"):
        number += 1
        try:
            connection = connection or connect()
            with connection.cursor() as cursor:
                cursor.execute("INSERT INTO written.rows (worker, number) VALUES (%s, %s)", (worker, number))
            connection.commit()
            acknowledged.append((worker, number))
            progress.write(b".")
            now = time.monotonic()
            pauses.append(now - last)
            last = now
        except pymysql.MySQLError as error:
            errors.append(str(error))
            connection = None
            time.sleep(0.2)
        time.sleep(0.02)
    pauses.append(time.monotonic() - last)


with connect_with_retries() as connection, connection.cursor() as cursor:
    cursor.execute("CREATE DATABASE IF NOT EXISTS written")
    cursor.execute(
        "CREATE TABLE IF NOT EXISTS written.rows (id BIGINT PRIMARY KEY AUTO_INCREMENT, worker INT, number BIGINT)"
    )
workers = [threading.Thread(target=write, args=(worker,)) for worker in range(4)]
for worker in workers:
    worker.start()
for worker in workers:
    worker.join()
with connect_with_retries() as connection, connection.cursor() as cursor:
    cursor.execute("SELECT worker, number FROM written.rows")
    stored = set(cursor.fetchall())
lost = [row for row in acknowledged if row not in stored]
print(
    json.dumps(
        {
            "acknowledged": len(acknowledged),
            "lost": len(lost),
            "failed": len(errors),
            "longestPauseSeconds": round(max(pauses), 1),
        }
    ),
    flush=True,
)
