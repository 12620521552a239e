"""Writes rows by four connections at once for so many seconds, as OpenStack's services do: each through the name of the
database, each in a transaction. Prints how many were answered, which of those are not there, and the longest silence."""
import json, os, sys, threading, time
import pymysql

end = time.monotonic() + float(sys.argv[1])
answered, errors, silences = [], [], []


def connect():
    return pymysql.connect(host=os.environ['DATABASE'], user='root', password=os.environ['PASSWORD'], connect_timeout=5, read_timeout=30, write_timeout=30)


def made(attempts=100):
    for _ in range(attempts):
        try:
            return connect()
        except pymysql.MySQLError:
            time.sleep(1)
    return connect()


def write(worker):
    connection, last, number = None, time.monotonic(), time.time_ns()
    while time.monotonic() < end:
        number += 1
        try:
            connection = connection or connect()
            with connection.cursor() as cursor:
                cursor.execute('INSERT INTO written.rows (worker, number) VALUES (%s, %s)', (worker, number))
            connection.commit()
            answered.append((worker, number))
            now = time.monotonic()
            silences.append(now - last)
            last = now
        except pymysql.MySQLError as error:
            errors.append(str(error))
            connection = None
            time.sleep(0.2)
        time.sleep(0.005)
    silences.append(time.monotonic() - last)


with made() as connection, connection.cursor() as cursor:
    cursor.execute('CREATE DATABASE IF NOT EXISTS written')
    cursor.execute('CREATE TABLE IF NOT EXISTS written.rows (id BIGINT PRIMARY KEY AUTO_INCREMENT, worker INT, number BIGINT)')
workers = [threading.Thread(target=write, args=(worker,)) for worker in range(4)]
for worker in workers:
    worker.start()
for worker in workers:
    worker.join()
with made() as connection, connection.cursor() as cursor:
    cursor.execute('SELECT worker, number FROM written.rows')
    there = set(cursor.fetchall())
lost = [each for each in answered if each not in there]
print(json.dumps({'answered': len(answered), 'lost': len(lost), 'failed': len(errors), 'silence': round(max(silences), 1)}), flush=True)
