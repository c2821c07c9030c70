# shellcheck shell=bash
# Starts three freshly installed MySQL servers in the current directory.

cat >stop <<'SH'
#!/bin/sh
[ -e $1.pid ] || exit 0
pid=$(cat $1.pid)
kill -$2 $pid
while [ -e /proc/$pid/cwd ]; do sleep 0.1; done
rm -f $1.pid
SH
cat >restart <<'SH'
#!/bin/sh
./stop $1 TERM
mysqld --defaults-file=$PWD/$1/my.cnf --user=$(id -un) --datadir=$PWD/$1/data --tmpdir=$PWD/$1 \
	--socket=$PWD/$1/sock --pid-file=$PWD/$1.pid </dev/null >>$1.log 2>&1 &
until mariadb --no-defaults -uroot -S $1/sock -e 'DO 1' 2>/dev/null; do
	[ -e /proc/$!/cwd ] || { tail $1.log >&2; exit 1; }
	sleep 0.2
done
SH
chmod +x stop restart
(umask 077; echo admin-secret >admin.password)

mysqld --no-defaults --initialize-insecure --user="$(id -un)" --datadir="$PWD/empty" --innodb-redo-log-capacity=16M
rm empty/auto.cnf
for i in 1 2 3; do
	mkdir -p s$i/conf.d
	cp -a empty s$i/data
	printf '%s\n' '[mysqld]' bind-address=127.0.0.1 port=340$i mysqlx=OFF secure-file-priv=NULL innodb-redo-log-capacity=16M \
		"!includedir $PWD/s$i/conf.d" >s$i/my.cnf
	./restart s$i
	mariadb --no-defaults -uroot -S s$i/sock -e "CREATE USER admin IDENTIFIED BY 'admin-secret'; GRANT ALL ON *.* TO admin WITH GRANT OPTION"
done
