# The life of a package: it is installed, used, upgraded, removed and purged. INSTALL is the command
# that installs the package in the current folder.
export DEBIAN_FRONTEND=noninteractive
unit=/usr/lib/systemd/system/minitrue.service
reading='temperature{room="kitchen"}'

fail() {
	echo "FAIL: $*"
	exit 1
}

install() {
	mkdir /install
	mv "$1" /install
	(cd /install && eval "$INSTALL")
	rm -r /install
}

# start runs the command of the unit as its user, as systemd does.
start() {
	. /etc/minitrue/minitrue.env
	export MINITRUE_PASSWORD
	eval "setpriv --reuid $(sed -n 's/^User=//p' $unit) --regid $(sed -n 's/^Group=//p' $unit) --init-groups \
		$(sed -n 's/^ExecStart=//p' $unit) &"
	curl -sS --retry 60 --retry-delay 1 --retry-all-errors --fail http://127.0.0.1:8080/-/ready 2>/dev/null
}

stop() {
	kill $!
	wait $! || fail "the node ended with $?"
}

has() {
	curl -sSg "http://127.0.0.1:8080/api/v1/query?query=$reading" | grep -F '"21.5"' || fail "the reading is gone"
}

install /packages/minitrue_1.0.0_*.deb
if command -v systemd-analyze; then
	said=$(systemd-analyze verify --man=no $unit 2>&1) || fail "systemd-analyze: $said"
	[ -z "$said" ] || fail "systemd-analyze: $said"
fi
[ -L /etc/systemd/system/multi-user.target.wants/minitrue.service ] || ! command -v systemctl || fail "it does not start with the machine"
start
printf '%s 21.5\n# EOF\n' "$reading" | minitruectl import openmetrics
has
stop

echo '# changed' >>/etc/minitrue/minitrue.yml
install /packages/minitrue_1.0.1_*.deb
grep '# changed' /etc/minitrue/minitrue.yml
minitrue --version
start
has
! curl -s http://192.168.1.5:8080/-/ready || fail "others in the network reach a node without users"
stop

dpkg --remove minitrue
[ ! -e /usr/bin/minitrue ] || fail "the program is still there"
[ -d /var/lib/minitrue/wal ] || fail "removing the package deleted the data: $(ls /var/lib/minitrue)"
dpkg --purge minitrue
[ ! -e /var/lib/minitrue ] && [ ! -e /etc/minitrue ] || fail "a purge keeps data"
echo done
