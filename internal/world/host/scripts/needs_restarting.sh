# Prints the answer of needs-restarting -r, and its exit status. It uses no network: dnf reads no repository, and does
# not contact Red Hat's subscription service.
PATH=$PATH:/usr/sbin:/usr/bin:/sbin:/bin
export LC_ALL=C
if command -v dnf >/dev/null 2>&1; then
	dnf --cacheonly --disablerepo='*' --disableplugin=subscription-manager needs-restarting -r 2>&1 </dev/null
else
	needs-restarting -r 2>&1 </dev/null
fi
printf '\nexit=%s\n' $?
