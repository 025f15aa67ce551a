"""A task that writes numbers to PostgreSQL at $HOST, and prints each with the time once its commit is acknowledged."""
import itertools
import os
import time

import psycopg2

numbers = itertools.count()
while True:
    try:
        connection = psycopg2.connect(host=os.environ["HOST"], user="Master", dbname="Shop", connect_timeout=2,
                                      sslmode="verify-full", sslrootcert="/etc/cais-ca.pem",
                                      tcp_user_timeout=2000, keepalives_idle=1, keepalives_interval=1)
        connection.autocommit = True
        for number in numbers:
            connection.cursor().execute("insert into numbers values (%s)", (number,))
            print(number, time.time(), flush=True)
            time.sleep(0.02)
    except psycopg2.Error:
        time.sleep(0.2)
