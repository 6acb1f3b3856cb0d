"""The built-in databases answer a statement as the real ones do, or refuse it and point to the real image."""

import os
import signal
import subprocess
import tempfile

import pymysql
import pytest

from tests.debian_images import _postgres_home
from tests.proc.test_look_alikes import REAL_IMAGE, start  # noqa: F401 (a fixture)

pytestmark = pytest.mark.proc

POSTGRES_SAME = r"""
create table item (id serial primary key, Name varchar(9), n int, done boolean default false, w double precision)
create table log (id bigserial primary key, item int references item, day date, at timestamp, key uuid, s smallint)
insert into item (name, n, done, w) values ('a_b', 7, true, 1.5), ('ölß', null, false, 2), ('axb', -2, null, null)
insert into item (name, n) values ('it''s', 0) returning id, done, n > 0 as "Plus"
insert into log (id, item, day, at) values (5000000000, 1, '2024-01-05', '2024-01-05 10:00:00.500000') returning *
insert into log (item, at, key) values (2, '2024-02-01 00:00:10', '123e4567-e89b-12d3-a456-426614174000')
select * from item order by id
select i.*, l.day, l.id is null from item i left join log l on l.item = i.id order by i.id
select 1, true, 'a', null, 1 = 2, not true, (2 > 1), -1, 1 + 1 Two
select exists (select 1 from item), not exists (select 1 from log), (select done from item where id = 1)
select n in (7, 0), n between 0 and 9, n is not null, name like 'a%' as a, done and n > 0 from item order by id
select coalesce(done, false), case when n > 0 then true else false end from item order by id
select case when done then 1 else 0 end, case n when 7 then 'x' end label from item order by id
with big as (select id, n > 1 as is_big from item) select * from big order by id
select *, n > 0, 8 / id = 4, true, null, (select max(day) from log), n = 7 as seven, w * 2, * from item order by id
select * from (select n > 0, count(*) from item group by n order by n) s
update item set n = n where id = 1 returning *, n > 0, n = 7 as seven, *
select distinct done from item order by 1
select n from item order by n
select n from item order by n desc, id limit 2 offset 1
select n from item order by n nulls first
select n from item union select 3 order by 1 desc
select id, row_number() over (order by n), sum(n) over (order by n rows 1 preceding) from item order by id
select count(*), count(n), sum(n), min(name), max(n), count(*) filter (where done) from item
select done, count(*) from item group by done having count(*) > 0 order by done
select 7 / 2, -7 / 2, 7 % -2, 8 / 2 / 2, 8 / (1 + 1) * 3, 8 / abs(-2), null / 1
select 1 / 0
select 1 % 0
select id / item.n from item
update item set n = 1 / n
select id / nullif(n, 0) from item order by id
select w, w * 2, w / 4, w + 0.25 from item order by id
select sum(w), avg(w) from item
select upper(name), lower('ÄB'), length(name), name || '!', substr(name, 2, 1) from item order by id
select id from item where name like 'a\_b'
select id from item where name like 'a!_' || '%' escape '!'
select id from item where name like 'A%' or not done order by id
select day, at, key from log where at >= '2024-01-05 10:00:00' and day <> '2023-01-01'
select max(at), min(day) from log
select trim(' a '), replace('aba', 'a', ''), abs(-3), nullif(1, 1)
select cast(n as text), cast('test plain returns' as varchar(60)) as anon_1 from item where id = 1
insert into item (n) values (2147483648)
insert into log (s) values (32768)
insert into item (name) values ('far too long')
insert into item (id, n) values (1, 1) on conflict (id) do update set n = item.n + excluded.n returning n
insert into item (id) values (1) on conflict do nothing
update item set done = not done where n > 0 returning done
delete from item where id = 1
create index on_day on log (day desc)
create view open as select id, done from item where not done
select * from open order by id
alter table item add column seen boolean not null default true
select seen from item where id = 1
"""
POSTGRES_REFUSED = """
create table a (price numeric(10, 2))
create table a (code char(3))
create table a (tags text[])
create table a (doc jsonb)
create table a (at timestamp with time zone)
create table a (r real)
create table a as select * from item
create view a as select n > 0 as plus from item
alter table item add column price decimal
select 0.1 + 0.2
select 1 where 0.1 + 0.2 = 0.3
select avg(n) from item
select n * 1.10 from item
select 9223372036854775807 + 1
select round(w) from item
select random()
select cast(w as int) from item
select cast('x' as int)
select cast(done as text) from item
select cast('long' as varchar(2))
select substr(name, -1) from item
select '{"a": 1}' ->> 'a'
select day + 1 from log
select id from log where day in ('2024-1-5')
select id from item where n * 0.1 = 0.7
select coalesce(w, 1) / 2 from item
select 'a' || 1 + 2
select 1 union select 1 intersect select 2
values (true)
create table a (untyped)
select id from log where at > '2024-01-05'
select id from item where done = 'true'
select 'is ' || done from item
insert into item (done) values ('t')
insert into item (w) values ('much')
insert into log (day) values ('2024-02-30')
insert into log (at) values ('2024-01-05T10:00:00Z')
insert into log (key) values ('7')
insert into item (n) values (5) returning n * 0.5
"""


def psql(host, port, statements):
    """Returns what psql prints for each statement, and its errors. An error counts as such, whatever its text."""
    script = "".join(f"{each};\n\\echo error: :ERROR\n\\echo ---\n" for each in statements)
    words = [_postgres_home() / "bin/psql", "-XA", "-Pnull=NULL", "-h", host, "-p", str(port), "-U", "postgres"]
    env = {"PGGSSENCMODE": "disable", "PGCLIENTENCODING": "UTF8"}
    done = subprocess.run(words, input=script, env=env, encoding="utf-8", capture_output=True, check=True)
    return list(zip(statements, done.stdout.split("---\n")[:-1], strict=True)), done.stderr


@pytest.fixture
def real_postgres():
    """The folder of the socket of a real server, which listens nowhere else."""
    programs = _postgres_home() / "bin"
    with tempfile.TemporaryDirectory() as folder:
        how = {"cwd": folder, "env": {}, "text": True}
        if os.getuid() == 0:  # PostgreSQL refuses to run as root
            os.chown(folder, 65534, 65534)
            how |= {"user": 65534, "group": 65534}
        options = ["-U", "postgres", "-A", "trust", "-E", "UTF8", "--locale=C.UTF-8", "--no-sync"]
        subprocess.run([programs / "initdb", *options, "data"], stdout=subprocess.DEVNULL, check=True, **how)
        words = [programs / "postgres", "-D", "data", "-F", "-h", "", "-k", folder]
        with subprocess.Popen(words, stderr=subprocess.PIPE, **how) as server:
            try:
                assert any("ready to accept" in line for line in server.stderr)
                yield folder
            finally:
                server.send_signal(signal.SIGQUIT)


def test_postgres_answers_as_the_real_one_or_refuses(start, real_postgres):  # noqa: F811
    port = start("postgres", POSTGRES_HOST_AUTH_METHOD="trust").port
    same, refused = POSTGRES_SAME.strip().splitlines(), POSTGRES_REFUSED.strip().splitlines()
    answers, errors = psql("127.0.0.1", port, same)
    assert answers == psql(real_postgres, 5432, same)[0]
    assert errors.count("ERROR:") == 8
    assert errors.count("division by zero") == 4
    answers, errors = psql("127.0.0.1", port, [*refused, "select count(*) from item"])
    assert answers.pop()[1].split()[1] == "4", "a refused statement writes nothing"
    assert answers == [(each, "error: true\n") for each in refused]
    assert errors.count(REAL_IMAGE) == len(refused)


# After the arrow stands the answer of MySQL 8: the names and the rows, the number of changed rows, or "error".
MYSQL = r"""
create table item (id int auto_increment primary key, name char(9), n int, done boolean, w double) => 0
create table log (id bigint unsigned auto_increment, day date, at datetime, s tinyint, primary key (id)) => 0
insert into item (name, n, done, w) values ('a_b', 7, true, 1.5), ('öl', null, false, 2), ('AXB', -2, null, null) => 3
insert into log (day, at) values ('2024-01-05', '2024-01-05 10:00:00') => 1
select * from item order by id => id|name|n|done|w; 1|a_b|7|1|1.5; 2|öl|None|0|2.0; 3|AXB|-2|None|None
select * from log => id|day|at|s; 1|2024-01-05|2024-01-05 10:00:00|None
select max(at), min(day) from log where day = '2024-01-05' => max(at)|min(day); 2024-01-05 10:00:00|2024-01-05
select 1, true, 'a', 1 = 2, NULL => 1|true|a|1 = 2|NULL; 1|1|a|0|None
select n from item order by n => n; None; -2; 7
select n from item order by n desc limit 1, 2 => n; -2; None
select 5/2, 2 / 3, 4/2, 1/0, 7 % -2, 1 % 0 => 5/2|2 / 3|4/2|1/0|7 % -2|1 % 0; 2.5000|0.6667|2.0000|None|1|None
select avg(n), count(*), max(item.n) from item => avg(n)|count(*)|max(item.n); 2.5000|3|7
select sum(n) / count(*) as mean from item => mean; 1.6667
select w * 2, w / 4, w + 0.25 from item order by id
  => w * 2|w / 4|w + 0.25; 3.0|0.375|1.75; 4.0|0.5|2.25; None|None|None
select upper(name), length(name), ifnull(n, 0) from item order by id
  => upper(name)|length(name)|ifnull(n, 0); A_B|3|7; ÖL|3|0; AXB|3|-2
select id from item where name like 'a\_b' => id; 1
select id from item where name like 'a%' order by id => id; 1; 3
select count(distinct name) from item where name in ('axb', 'A_B') => count(distinct name); 2
select cast('test plain returns' as char(60)) as anon_1 => anon_1; test plain returns
update item set n = 1 / 0 => error
insert into item (n) values (2147483648) => error
insert into log (s) values (128) => error
insert into item (id) values (1) => error
update item set n = n + 1 where n is not null => 2
delete from item where done => 1
create table a (price decimal(10, 2)) => refused
create table a (f float) => refused
create table a (doc json) => refused
select 0.1 + 0.2 => refused
select 1 / 3 * 3 => refused
select 1 / 3 / 3 => refused
select n * 1.10 from item => refused
select cast('7x' as signed) => refused
select round(w) from item => refused
select day + 1 from log => refused
insert into log (at) values ('2024-01-05 10:00:00.700000') => refused
"""


def mysql_answer(cursor, statement):
    try:
        count = cursor.execute(statement)
    except pymysql.Error as error:
        return "refused" if error.args[0] == 1235 and REAL_IMAGE in error.args[1] else "error"
    if not cursor.description:
        return str(count)
    rows = [[column[0] for column in cursor.description], *cursor.fetchall()]
    return "; ".join("|".join(map(str, row)) for row in rows)


def test_mysql_answers_as_the_real_one_or_refuses(start):  # noqa: F811
    port = start("mysql", MYSQL_ALLOW_EMPTY_PASSWORD="1").port
    table = [tuple(line.split(" => ")) for line in MYSQL.strip().replace("\n  =>", " =>").splitlines()]
    with pymysql.connect(host="127.0.0.1", port=port, user="root", autocommit=True) as db, db.cursor() as cursor:
        assert [(statement, mysql_answer(cursor, statement)) for statement, _ in table] == table
